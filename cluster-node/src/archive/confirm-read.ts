import type { StoredObject } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';

/**
 * The most additional reads of one object. They allow for one corrupted response and one write of another node in
 * between.
 */
const maxReads = 4;

type Read = StoredObject | undefined;

/**
 * Reads an object again until two responses in a row are equal, and returns the last response. Call it before writing
 * back bytes that no hash has verified: one corrupted response would otherwise replace the only copy. Rejects with
 * `ARCHIVE_UNAVAILABLE` if the responses keep changing.
 */
export async function confirmRead(name: string, first: Read, read: () => Promise<Read>): Promise<Read> {
  let before = first;
  for (let reads = 0; reads < maxReads; reads++) {
    const found = await read();
    if (isSameRead(found, before)) return found;
    before = found;
  }
  throw archiveFailure(`it returns other bytes for ${name} with each read`);
}

function isSameRead(a: Read, b: Read): boolean {
  if (a === undefined || b === undefined) return a === b;
  return a.version === b.version && Buffer.compare(a.bytes, b.bytes) === 0;
}
