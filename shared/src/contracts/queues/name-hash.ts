/**
 * A hash of 32 bits that never changes, because nodes and stored data have to agree about it: FNV-1a over UTF-16 code
 * units, then the finalizer of MurmurHash3, because similar names must give unrelated hashes.
 */
export function nameHash(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
