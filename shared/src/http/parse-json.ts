import { isUtf8 } from 'node:buffer';
import { GrapevineError } from '../errors/grapevine-error.ts';

const byteOrderMark = '\ufeff';

/**
 * Parses the bytes of a JSON body. Throws `INVALID_JSON` for syntax errors and for bytes that are not valid UTF-8, which would otherwise
 * be replaced by other characters.
 */
export function parseJson(bytes: Buffer): unknown {
  if (bytes.length === 0) throw new GrapevineError('INVALID_JSON', 'Expected a JSON body, found none.');
  const text = bytes.toString();
  if (text.includes('\ufffd') && !isUtf8(bytes))
    throw new GrapevineError('INVALID_JSON', 'Expected UTF-8, found malformed bytes.');
  try {
    return JSON.parse(text.startsWith(byteOrderMark) ? text.slice(1) : text);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new GrapevineError('INVALID_JSON', `The body is not valid JSON: ${reason}.`, { cause: error });
  }
}

/** Throws `UNSUPPORTED_MEDIA_TYPE` unless `contentType` is `application/json`. */
export function requireJson(contentType: string | undefined): void {
  const [found = ''] = (contentType ?? '').split(';');
  if (found.trim().toLowerCase() === 'application/json') return;
  throw new GrapevineError(
    'UNSUPPORTED_MEDIA_TYPE',
    `Expected the content type application/json, found ${found.trim() === '' ? 'none' : found.trim()}.`,
  );
}
