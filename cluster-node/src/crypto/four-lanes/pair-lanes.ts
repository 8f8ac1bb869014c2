/**
 * Hashes four inner nodes at once (RFC 6962, section 2.1): SHA-256(0x01 ‖ left ‖ right), one in each lane of 128-bit
 * vectors.
 *
 * The 65 bytes take two blocks. Only the first byte of the second block varies: the last byte of the pair. So the words of
 * its 64 rounds come from a table with one row for each value of that byte.
 */

import {
  compile,
  endRounds,
  hashBlock,
  hashBytes,
  lanes,
  loadBlock,
  locals,
  memoryStart,
  nextRounds,
  pageBytes,
  round,
  rounds,
  scheduled,
  startHashes,
  startRounds,
  storeHashes,
  transpose,
  wordBytes,
} from './sha256-code.ts';
import { messageSchedule, roundConstants } from './sha256-constants.ts';
import { type Code, get, i32, type Local, repeat, set, vector, vectorBytes } from './wasm-code.ts';

const pairBytes = 2 * hashBytes;
const rowBytes = rounds * wordBytes;
/** Memory offsets. The table of 256 rows fills one page. */
const layout = { secondBlocks: pageBytes, pairs: 2 * pageBytes } as const;

/** Number of pairs that fill one page. Longer runs are not faster, because the cost of the call no longer matters. */
export const maxPairs = pageBytes / pairBytes;

export interface PairLanes {
  /** Memory for up to `maxPairs` pairs, concatenated. `run` replaces them with their hashes. */
  readonly pairs: Uint8Array;
  /** Hashes `lanes` pairs per iteration. `times` is the number of iterations, at least 1. */
  readonly run: (times: number) => void;
}

/** Compiles the function. Throws like `compile`. */
export function pairLanes(): PairLanes {
  const { memory, run } = compile(3, hashPairs());
  const words = new Uint32Array(memory);
  for (let lastByte = 0; lastByte < 256; lastByte++) {
    const row = messageSchedule(secondBlock(lastByte)).map((word, round) => word + (roundConstants[round] ?? 0));
    words.set(row, (layout.secondBlocks + lastByte * rowBytes) / wordBytes);
  }
  return { pairs: new Uint8Array(memory, layout.pairs, maxPairs * pairBytes), run };
}

/** The last byte of the right hash, the bit that ends the message, and the length of the message in bits (section 5.1.1). */
function secondBlock(lastByte: number): Uint32Array {
  const block = new Uint32Array(16);
  block[0] = (lastByte << 24) | (0x80 << 16);
  block[15] = 8 * (1 + pairBytes);
  return block;
}

function hashPairs(): Code {
  const { times, source, target } = locals;
  return [
    ...set(source, i32.of(layout.pairs)),
    ...set(target, i32.of(layout.pairs)),
    ...repeat(
      [
        ...loadFirstBlock(),
        ...startHashes(),
        ...hashBlock(),
        ...secondBlockRounds(),
        ...storeHashes(target, hashBytes),
        ...set(source, i32.add(get(source), i32.of(lanes * pairBytes))),
        ...set(target, i32.add(get(target), i32.of(lanes * hashBytes))),
        ...set(times, i32.subtract(get(times), i32.of(1))),
      ],
      get(times),
    ),
  ];
}

/**
 * Loads the first 63 bytes of each pair, after the prefix, as the words of four blocks. Also selects the rows for the second
 * blocks.
 */
function loadFirstBlock(): Code {
  const { source, word, rows } = locals;
  // The prefix shifts all bytes by one, so read from one byte before the pair and then replace that byte.
  const shifted = i32.subtract(get(source), i32.of(1));
  const rowsOfLanes = rows.map((row, lane) =>
    set(row, i32.shiftLeft(i32.loadByte(get(source), lane * pairBytes + pairBytes - 1), Math.log2(rowBytes))),
  );
  return [
    loadBlock(shifted, pairBytes),
    set(word, vector.load(memoryStart, scheduled(0))),
    vector.store(memoryStart, scheduled(0), prefixed(word)),
    rowsOfLanes,
  ];
}

function prefixed(word: Local): Code {
  return vector.or(vector.and(get(word), vector.alike(0x00ffffff)), vector.alike(0x01000000));
}

function secondBlockRounds(): Code {
  const { done, rows, words } = locals;
  const quarters = [0, 1, 2, 3].flatMap((quarter) => [
    ...rows.flatMap((row, lane) => {
      const address = i32.add(get(row), get(done));
      return set(words[lane] ?? words[0], vector.load(address, layout.secondBlocks + quarter * vectorBytes));
    }),
    ...transpose(words, words),
    ...words.flatMap((word, i) => round(quarter * lanes + i, get(word))),
  ]);
  return [
    ...startRounds(),
    ...repeat([...quarters, ...nextRounds()], i32.different(get(done), i32.of(rounds * wordBytes))),
    ...endRounds(),
  ];
}
