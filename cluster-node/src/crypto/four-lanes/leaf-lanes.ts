import {
  compile,
  hashBlock,
  hashBytes,
  lanes,
  loadBlock,
  locals,
  pageBytes,
  startHashes,
  storeHashes,
  wordBytes,
} from './sha256-code.ts';
import { type Code, get, i32, repeat, set } from './wasm-code.ts';

const blockBytes = 64;
/** Memory for one leaf. For longer leaves, the SHA instructions of newer processors save more than the call to reach them costs. */
const laneBytes = 12 * blockBytes;
/** The prefix, the byte that ends the message, and its length (FIPS 180-4, section 5.1.1). */
const addedBytes = 1 + 1 + 8;
const hashWords = hashBytes / wordBytes;

export const maxLeafBytes = laneBytes - addedBytes;

/**
 * Hashes four leaves at once (RFC 6962, section 2.1): SHA-256(0x00 ‖ data). Their lengths can differ: each block is replaced with the hash up
 * to it, so the hash of a leaf is where its last block was.
 */
export class LeafLanes {
  readonly #run: (blocks: number) => void;
  readonly #bytes: Uint8Array;
  readonly #words: Uint32Array;
  /** For each lane in use, the offset of its last block, and the number of its hash among the results. */
  readonly #lastBlocks = new Uint32Array(lanes);
  readonly #indexes = new Uint32Array(lanes);
  #used = 0;
  /** Of the longest waiting leaf. */
  #blocks = 0;

  /** Throws like `compile`. */
  constructor() {
    const { memory, run } = compile(2, hashBlocks());
    this.#run = run;
    this.#bytes = new Uint8Array(memory, pageBytes);
    this.#words = new Uint32Array(memory, pageBytes);
  }

  /** Adds a leaf of at most `maxLeafBytes`. Its hash becomes number `index` in `hashes`, at the latest with `flush`. */
  add(data: Uint8Array, hashes: Uint32Array, index: number): void {
    const bytes = this.#bytes;
    const blocks = Math.ceil((data.length + addedBytes) / blockBytes);
    const start = this.#used * laneBytes;
    const end = start + blocks * blockBytes;
    const length = 1 + data.length;
    // A loop is faster than `fill` for the few words of the padding.
    for (let word = (start + length) >>> 2; word < end >>> 2; word++) this.#words[word] = 0;
    bytes[start] = 0;
    bytes.set(data, start + 1);
    bytes[start + length] = 0x80;
    bytes[end - 2] = (8 * length) >>> 8;
    bytes[end - 1] = 8 * length;
    this.#lastBlocks[this.#used] = end - blockBytes;
    this.#indexes[this.#used] = index;
    this.#blocks = Math.max(this.#blocks, blocks);
    if (++this.#used === lanes) this.flush(hashes);
  }

  /** Hashes the waiting leaves. Unused lanes hash earlier data, whose results are ignored. */
  flush(hashes: Uint32Array): void {
    if (this.#used === 0) return;
    this.#run(this.#blocks);
    for (let lane = 0; lane < this.#used; lane++) {
      const from = (this.#lastBlocks[lane] ?? 0) / wordBytes;
      const to = (this.#indexes[lane] ?? 0) * hashWords;
      for (let i = 0; i < hashWords; i++) hashes[to + i] = this.#words[from + i] ?? 0;
    }
    this.#used = 0;
    this.#blocks = 0;
  }
}

function hashBlocks(): Code {
  const { times, source } = locals;
  const oneBlock = [
    loadBlock(get(source), laneBytes),
    hashBlock(),
    storeHashes(source, laneBytes),
    set(source, i32.add(get(source), i32.of(blockBytes))),
    set(times, i32.subtract(get(times), i32.of(1))),
  ];
  return [set(source, i32.of(pageBytes)), startHashes(), repeat(oneBlock, get(times))];
}
