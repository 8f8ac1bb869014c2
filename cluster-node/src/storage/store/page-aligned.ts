/** The unit of WebAssembly memory. */
const unitBytes = 65_536;

/**
 * Returns memory that starts at a page boundary, as O_DIRECT requires. Buffers start anywhere, but WebAssembly memory
 * is mapped in pages. Pages that are never used take no space.
 */
export function pageAlignedBuffer(bytes: number): Buffer {
  const { buffer } = new WebAssembly.Memory({ initial: Math.ceil(bytes / unitBytes) });
  return Buffer.from(buffer, 0, bytes);
}
