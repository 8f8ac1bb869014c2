/** As much as Node's own pool for small buffers. */
const poolBytes = 64 * 1024;
/** Maximum length of an array from the pool. Filling a longer array takes more time than allocating its own memory. */
export const maxPooledBytes = 4_096;
const alignment = 8;

let pool = new ArrayBuffer(0);
let free = 0;

/**
 * Returns `length` zero bytes that begin at a multiple of eight. Short arrays share a buffer, because allocating a
 * buffer per array costs more than most of what is done with them. Use this function for bytes that are dropped soon:
 * an array that is kept keeps the whole buffer in memory.
 */
export function pooledBytes(length: number): Uint8Array {
  if (length > maxPooledBytes) return new Uint8Array(length);
  if (length >= free) {
    pool = new ArrayBuffer(poolBytes);
    free = poolBytes;
  }
  const bytes = new Uint8Array(pool, poolBytes - free, length);
  free -= Math.ceil(length / alignment) * alignment;
  return bytes;
}
