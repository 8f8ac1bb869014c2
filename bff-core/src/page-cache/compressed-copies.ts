import { crc32 } from 'node:zlib';
import { compress, compressUnfinished, type Encoding } from '@grapevine/shared/http/compress.ts';
import { appendUncompressed, type CompressedStart, maxEndBytes } from './append-uncompressed.ts';

/**
 * The compressed forms of a cached response, without its end, which differs between requests. Together the compressed
 * forms take at most one byte per character of the response.
 */
export class CompressedCopies {
  readonly #startLength: number;
  readonly #starts = new Map<Encoding, CompressedStart>();

  /** `startLength`: the number of characters with which all texts of the response begin. At least one more follows. */
  constructor(startLength: number) {
    this.#startLength = startLength;
  }

  async compress(text: string, encoding: Encoding): Promise<Buffer<ArrayBuffer>> {
    const end = Buffer.from(text.slice(this.#startLength));
    // Hardly any client prefers deflate, which would need another kind of checksum.
    if (encoding === 'deflate' || end.length > maxEndBytes) return compress(text, encoding);
    return appendUncompressed(this.#starts.get(encoding) ?? (await this.#compressStart(text, encoding)), end);
  }

  async #compressStart(text: string, encoding: CompressedStart['encoding']): Promise<CompressedStart> {
    const plain = Buffer.from(text.slice(0, this.#startLength));
    // The result of zlib is a view of a larger buffer, so the cache gets a separate copy.
    const bytes = new Uint8Array(await compressUnfinished(plain, encoding));
    const start = { encoding, bytes, plainLength: plain.length, plainCrc: crc32(plain) };
    const allBytes = this.#starts.values().reduce((sum, other) => sum + other.bytes.length, bytes.length);
    if (allBytes <= this.#startLength) this.#starts.set(encoding, start);
    return start;
  }
}
