/**
 * The steps of SHA-256 as WebAssembly code, for four messages at once: one in each lane of 128-bit vectors. The letters and sigmas are those of
 * FIPS 180-4, section 6.2.2.
 */
import { initialState, roundConstants } from './sha256-constants.ts';
import { type Code, get, i32, type Local, moduleOf, repeat, set, vector, vectorBytes } from './wasm-code.ts';

/** Number of messages that are hashed at once. */
export const lanes = 4;
export const hashBytes = 32;
export const wordBytes = 4;
export const rounds = 64;
/** Rounds that are written out in the loop body. A block has as many words, so each word keeps its place in memory. */
const roundsAtOnce = 16;
const repetitionBytes = roundsAtOnce * wordBytes;

export const pageBytes = 65_536;
/** Memory offsets, all in the first page. */
const layout = {
  roundConstants: 0,
  /** The sixteen vectors of words for the next rounds. */
  schedule: rounds * wordBytes,
  stateBeforeBlock: rounds * wordBytes + roundsAtOnce * vectorBytes,
} as const;

/** Indexes of the function's locals: its parameter, seven more numbers, twenty vectors. */
export const locals = {
  /** Number of iterations left. */
  times: 0,
  source: 1,
  target: 2,
  /** Bytes of round constants that have been used. */
  done: 3,
  rows: [4, 5, 6, 7],
  /** The state, a to h. */
  state: [8, 9, 10, 11, 12, 13, 14, 15],
  sum: 16,
  word: 17,
  aAndB: [18, 19],
  words: [20, 21, 22, 23],
  spare: [24, 25, 26, 27],
} as const;
const localTypes = { numbers: 7, vectors: 20 } as const;

export const memoryStart = i32.of(0);

/**
 * Compiles a function with `pages` of memory. `body` can use all but the first for its own data. Throws `WebAssembly.CompileError` on processors
 * without 128-bit vectors, such as x86 from before 2008.
 */
export function compile(pages: number, body: Code): { memory: ArrayBuffer; run: (times: number) => void } {
  const { exports } = new WebAssembly.Instance(new WebAssembly.Module(moduleOf({ pages, ...localTypes, body })));
  // These are the exports of `moduleOf`, which WebAssembly's types do not describe.
  const { memory, run } = exports as { memory: WebAssembly.Memory; run: (times: number) => void };
  new Uint32Array(memory.buffer).set(roundConstants, layout.roundConstants / wordBytes);
  return { memory: memory.buffer, run };
}

export function startHashes(): Code {
  return locals.state.map((part, i) => set(part, vector.alike(initialState[i] ?? 0)));
}

/** Loads one block for each lane. The first is at `address`, and the others follow at a distance of `laneBytes`. */
export function loadBlock(address: Code, laneBytes: number): Code {
  const { words } = locals;
  return [0, 1, 2, 3].map((quarter) => [
    words.map((word, lane) => [
      set(word, vector.load(address, lane * laneBytes + quarter * vectorBytes)),
      set(word, bigEndian(word)),
    ]),
    transpose(words, words),
    words.map((word, i) => vector.store(memoryStart, scheduled(quarter * lanes + i), get(word))),
  ]);
}

/** Adds the loaded blocks to the hashes. */
export function hashBlock(): Code {
  const { done, word } = locals;
  const written = Array.from({ length: roundsAtOnce }, (_, i) => i);
  const constant = (i: number): Code => vector.loadAlike(get(done), layout.roundConstants + i * wordBytes);
  const roundOf = (i: number): Code => [
    ...set(word, vector.load(memoryStart, scheduled(i))),
    ...round(i, vector.add(get(word), constant(i))),
  ];
  return [
    ...startRounds(),
    ...repeat(
      [...written.flatMap((i) => [...roundOf(i), ...stretch(i)]), ...nextRounds()],
      i32.different(get(done), i32.of((rounds - roundsAtOnce) * wordBytes)),
    ),
    ...written.flatMap(roundOf),
    ...endRounds(),
  ];
}

/** Replaces word `i`, which is in `word` and no longer needed, with the word for sixteen rounds later. */
function stretch(i: number): Code {
  const { word, words } = locals;
  const [far, near] = words;
  const s0 = xor(rotateRight(far, 7), rotateRight(far, 18), vector.shiftRight(get(far), 3));
  const s1 = xor(rotateRight(near, 17), rotateRight(near, 19), vector.shiftRight(get(near), 10));
  const middle = vector.load(memoryStart, scheduled(i + 9));
  return [
    ...set(far, vector.load(memoryStart, scheduled(i + 1))),
    ...set(near, vector.load(memoryStart, scheduled(i + 14))),
    ...vector.store(memoryStart, scheduled(i), vector.add(vector.add(get(word), s0), vector.add(middle, s1))),
  ];
}

/** Stores the hash of the first lane at `target`, and the others at a distance of `laneBytes`. */
export function storeHashes(target: Local, laneBytes: number): Code {
  const { state, words } = locals;
  return [0, 1].flatMap((half) => [
    ...transpose(state.slice(half * lanes), words),
    ...words.flatMap((word, lane) => vector.store(get(target), lane * laneBytes + half * vectorBytes, bigEndian(word))),
  ]);
}

export function startRounds(): Code {
  const { done, state, aAndB } = locals;
  return [
    state.map((part, i) => vector.store(memoryStart, layout.stateBeforeBlock + i * vectorBytes, get(part))),
    ...set(done, i32.of(0)),
    ...set(aAndB[1], vector.xor(get(state[1] ?? 0), get(state[2] ?? 0))),
  ];
}

export function endRounds(): Code {
  return locals.state.map((part, i) =>
    set(part, vector.add(get(part), vector.load(memoryStart, layout.stateBeforeBlock + i * vectorBytes))),
  );
}

export function nextRounds(): Code {
  return set(locals.done, i32.add(get(locals.done), i32.of(repetitionBytes)));
}

/**
 * One round. `constantAndWord` is the sum of the round's constant and word. Instead of moving a to b, b to c and so on, the
 * letters are assigned to other locals. After eight rounds, each letter is back at its first local.
 */
export function round(i: number, constantAndWord: Code): Code {
  const { sum, aAndB } = locals;
  const letter = (n: number): Local => locals.state[(n - i + rounds) % 8] ?? 0;
  const [a, b, d, e] = [letter(0), letter(1), letter(3), letter(4)];
  const [f, g, h] = [letter(5), letter(6), letter(7)];
  // The value of a ^ b in this round is that of b ^ c in the next one.
  const [now, before] = i % 2 === 0 ? aAndB : [aAndB[1], aAndB[0]];
  const s1 = xor(rotateRight(e, 6), rotateRight(e, 11), rotateRight(e, 25));
  const s0 = xor(rotateRight(a, 2), rotateRight(a, 13), rotateRight(a, 22));
  const choice = vector.select(get(f), get(g), get(e));
  const majority = vector.xor(get(b), vector.and(get(now), get(before)));
  return [
    ...set(sum, vector.add(vector.add(get(h), constantAndWord), vector.add(s1, choice))),
    ...set(d, vector.add(get(d), get(sum))),
    ...set(now, vector.xor(get(a), get(b))),
    ...set(h, vector.add(get(sum), vector.add(s0, majority))),
  ];
}

/** Converts four vectors with the words of one lane each to four vectors with one word of all lanes each, or back. */
export function transpose([a = 0, b = 0, c = 0, d = 0]: readonly Local[], into: readonly Local[]): Code {
  const [ab0, cd0, ab1, cd1] = locals.spare;
  const pick = (x: Local, y: Local, ...words: number[]): Code =>
    vector.pickBytes(
      get(x),
      get(y),
      words.flatMap((word) => [0, 1, 2, 3].map((byte) => word * wordBytes + byte)),
    );
  const [w = 0, x = 0, y = 0, z = 0] = into;
  return [
    ...set(ab0, pick(a, b, 0, 4, 1, 5)),
    ...set(cd0, pick(c, d, 0, 4, 1, 5)),
    ...set(ab1, pick(a, b, 2, 6, 3, 7)),
    ...set(cd1, pick(c, d, 2, 6, 3, 7)),
    ...set(w, pick(ab0, cd0, 0, 1, 4, 5)),
    ...set(x, pick(ab0, cd0, 2, 3, 6, 7)),
    ...set(y, pick(ab1, cd1, 0, 1, 4, 5)),
    ...set(z, pick(ab1, cd1, 2, 3, 6, 7)),
  ];
}

/** Swaps the byte order: the words of SHA-256 are big-endian, those of vectors little-endian. */
function bigEndian(word: Local): Code {
  return vector.pickBytes(get(word), get(word), [3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12]);
}

function rotateRight(word: Local, bits: number): Code {
  return vector.or(vector.shiftRight(get(word), bits), vector.shiftLeft(get(word), 32 - bits));
}

function xor(a: Code, b: Code, c: Code): Code {
  return vector.xor(vector.xor(a, b), c);
}

/** Offset of the word for round `i`, and for every sixteenth round after it. */
export function scheduled(i: number): number {
  return layout.schedule + (i % roundsAtOnce) * vectorBytes;
}
