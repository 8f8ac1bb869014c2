import { isUtf8 } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { GrapevineError } from '../errors/grapevine-error.ts';

const json = ['application/json'];
const byteOrderMark = '\ufeff';

/**
 * Reads and parses the JSON body of a request. Throws `PAYLOAD_TOO_LARGE` above `maxBytes`, `INVALID_JSON` for invalid
 * JSON or UTF-8, and `UNSUPPORTED_MEDIA_TYPE` for a compressed body or a content type that is not JSON:
 * browsers send some other types from forms of any page without a preflight request (CSRF).
 */
export async function readJson(request: IncomingMessage, maxBytes: number): Promise<unknown> {
  return parseJson(await readJsonText(request, maxBytes));
}

/** The first half of `readJson`, for callers that look at the text before `parseJson` gets it. */
export async function readJsonText(
  request: IncomingMessage,
  maxBytes: number,
  mediaTypes: readonly string[] = json,
): Promise<string> {
  const { 'content-type': contentType = '', 'content-encoding': encoding } = request.headers;
  const [mediaType = ''] = contentType.split(';', 1);
  if (!mediaTypes.includes(mediaType.trim().toLowerCase())) {
    const found = mediaType.trim() || 'none';
    throw new GrapevineError('UNSUPPORTED_MEDIA_TYPE', `Expected the content type application/json, found ${found}.`);
  }
  if (encoding && encoding.toLowerCase() !== 'identity') {
    throw new GrapevineError('UNSUPPORTED_MEDIA_TYPE', `Expected a body without Content-Encoding, found ${encoding}.`);
  }
  return textOf(await readBody(request, maxBytes));
}

/**
 * A body above the limit is discarded up to its end, because a client that is still sending might miss the response.
 */
function readBody(request: IncomingMessage, maxBytes: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const onClose = (): void => {
      if (!request.readableEnded) reject(new GrapevineError('BAD_REQUEST', 'The request ended before its body.'));
    };
    if (request.destroyed) return onClose();
    request.on('close', onClose);
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= maxBytes) chunks.push(chunk);
    });
    request.on('end', () => {
      if (bytes <= maxBytes) resolve(Buffer.concat(chunks, bytes));
      else reject(new GrapevineError('PAYLOAD_TOO_LARGE', `The body is larger than ${maxBytes} bytes.`));
    });
  });
}

/** Rejects bytes that are not valid UTF-8, which would otherwise be replaced by other characters. */
function textOf(bytes: Buffer): string {
  if (bytes.length === 0) throw new GrapevineError('INVALID_JSON', 'Expected a JSON body, found none.');
  const text = bytes.toString();
  if (text.includes('\ufffd') && !isUtf8(bytes))
    throw new GrapevineError('INVALID_JSON', 'Expected UTF-8, found malformed bytes.');
  return text.startsWith(byteOrderMark) ? text.slice(1) : text;
}

/** Throws `INVALID_JSON`. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new GrapevineError('INVALID_JSON', `The body is not valid JSON: ${reason}.`, { cause: error });
  }
}
