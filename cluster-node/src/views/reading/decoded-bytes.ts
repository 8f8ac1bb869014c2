import type { LocalEntry } from '../../log/archived-record.ts';

/** Approximate memory of the objects of an entry with its id, and of each header. */
const entryBytes = 600;
const headerBytes = 100;

/** Approximate memory of a decoded entry, for caches. Excludes the buffer of which its body is a view. */
export function decodedBytes({ topic, author, contentType, headers, key, idempotencyKey }: LocalEntry): number {
  const texts = [topic, author, contentType, key ?? '', idempotencyKey ?? ''];
  let bytes = entryBytes;
  // Text takes up to two bytes per character.
  for (const text of texts) bytes += 2 * text.length;
  for (const [name, value] of Object.entries(headers)) bytes += headerBytes + 2 * (name.length + value.length);
  return bytes;
}
