/**
 * Returns the bytes as 32-bit words, for copying only. Copying a hash word by word takes a quarter of the time of
 * copying bytes, and less than creating the two views that `TypedArray.set` needs. Copies the bytes if they are not
 * aligned to words. The byte order within a word depends on the machine, so do not interpret the words.
 */
export function wordsOf(bytes: Uint8Array): Uint32Array {
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes);
  return new Uint32Array(aligned.buffer, aligned.byteOffset, bytes.length / 4);
}
