import { promisify } from 'node:util';
import { brotliDecompress, unzip, zstdDecompress } from 'node:zlib';
import { errorFromProblem } from '@grapevine/shared/contracts/problem.ts';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ReceivedPart } from './part-response.ts';

type Decompress = (body: Buffer, options: { maxOutputLength: number }) => Promise<Buffer>;

/** Parts are requested without compression, but some servers compress anyway. */
const decompressors = new Map<string, Decompress>([
  ['identity', async (body) => body],
  ['gzip', promisify(unzip)],
  ['deflate', promisify(unzip)],
  ['br', promisify(brotliDecompress)],
  ['zstd', promisify(zstdDecompress)],
]);

/** Codes for the errors of services that do not use the catalogue. */
const codesByStatus: Readonly<Record<number, ErrorCode>> = {
  401: 'UNAUTHENTICATED',
  403: 'FORBIDDEN',
  404: 'NOT_FOUND',
  410: 'NOT_FOUND',
  429: 'RATE_LIMITED',
  503: 'UNAVAILABLE',
  504: 'UPSTREAM_TIMEOUT',
};

const utf8 = new TextDecoder('utf-8', { fatal: true });

/**
 * Returns the JSON text of a successful response as it was sent: serializing it again would round large numbers. Throws
 * the error that an unsuccessful response stands for, and `UPSTREAM_FAILED` for a body that is not JSON.
 */
export async function partJson(received: ReceivedPart, maxBytes: number): Promise<string> {
  const { status, headers } = received;
  if (status === 204) return 'null';
  const json = await readJson(received, maxBytes);
  if (status >= 300) throw errorFromProblem(json?.value, headers['retry-after']) ?? errorOfStatus(received);
  if (json !== undefined) return json.text;
  throw new GrapevineError('UPSTREAM_FAILED', `Expected a response of at most ${maxBytes} bytes of JSON in UTF-8.`);
}

async function readJson(
  { headers, body }: ReceivedPart,
  maxBytes: number,
): Promise<{ readonly text: string; readonly value: unknown } | undefined> {
  const decompress = decompressors.get(String(headers['content-encoding'] ?? 'identity').toLowerCase());
  if (decompress === undefined) return undefined;
  try {
    const text = utf8.decode(await decompress(body, { maxOutputLength: maxBytes }));
    return { text, value: JSON.parse(text) };
  } catch {
    return undefined;
  }
}

function errorOfStatus({ status, headers }: ReceivedPart): GrapevineError {
  const code = codesByStatus[status] ?? (status >= 400 && status < 500 ? 'BAD_REQUEST' : 'UPSTREAM_FAILED');
  const retryAfter = headers['retry-after'] ?? '';
  const retry = /^\d{1,9}$/.test(retryAfter) ? { retryAfterSeconds: Number(retryAfter) } : {};
  return new GrapevineError(code, `The service behind the gateway responded with the status ${status}.`, retry);
}
