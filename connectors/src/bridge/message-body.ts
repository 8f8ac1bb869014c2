import { isUtf8 } from 'node:buffer';
import { bytesOf, encodingHeader } from '@grapevine/client/binary-body.ts';
import type { Job } from '@grapevine/client/connect.ts';

const base64 = 'base64';

/** Returns the body for another system. */
export function bodyOf({ text, headers }: Pick<Job, 'text' | 'headers'>): string | Uint8Array {
  return bytesOf(text, headers) ?? text;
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
