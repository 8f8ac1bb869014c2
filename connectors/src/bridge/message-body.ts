import { isUtf8 } from 'node:buffer';
import type { Job } from '@grapevine/client/connect.ts';

/** Bodies are text. Others are stored in base64, with this header (RFC 2045 section 6). */
export const encodingHeader = 'content-transfer-encoding';
const base64 = 'base64';

/** Returns the body for another system. */
export function bodyOf({ text, headers }: Pick<Job, 'text' | 'headers'>): string | Uint8Array {
  return headers[encodingHeader]?.toLowerCase() === base64 ? Buffer.from(text, base64) : text;
}

/** Returns the body from another system as text, with the headers that it needs. */
export function textOf(bytes: Uint8Array): {
  readonly text: string;
  readonly headers: Readonly<Record<string, string>>;
} {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (isUtf8(bytes)) return { text: buffer.toString(), headers: {} };
  return { text: buffer.toString(base64), headers: { [encodingHeader]: base64 } };
}
