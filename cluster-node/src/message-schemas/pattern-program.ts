/**
 * Runs the programs that re2js compiles. Its own engines cannot report how much work a text took, and have no
 * lookaheads.
 */
import type { Effort } from './effort.ts';
import type { Lookaround } from './pattern-syntax.ts';

/**
 * An instruction of RE2. `out` is the next instruction; `arg` is a second instruction, a slot of a group, or the
 * conditions of an assertion.
 */
export interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  matchRune(codePoint: number): boolean;
}

export interface Program {
  readonly instructions: readonly Instruction[];
  readonly start: number;
  /**
   * The pattern's lookarounds. Each is replaced by an empty capture group, whose start slot is the key in this map.
   */
  readonly lookarounds: ReadonlyMap<number, Lookaround<Program>>;
  /** For each instruction, the last round that reached it. */
  readonly reached: Float64Array;
  round: number;
}

const op = { alt: 1, altMatch: 2, capture: 3, assertion: 4, fail: 5, match: 6, nop: 7 } as const;
const condition = { lineStart: 1, lineEnd: 2, textStart: 4, textEnd: 8, wordBoundary: 16, noWordBoundary: 32 } as const;
const stepsPerInstruction = 1 / 2;

/**
 * The search for a pattern in one text. It follows all alternatives at once (Thompson, 1968), so it never backtracks.
 */
export class Search {
  readonly #text: string;
  readonly #effort: Effort;
  /** For each lookbehind, the positions at which its matches end. */
  #ends: Map<Program, ReadonlySet<number>> | undefined;

  constructor(text: string, effort: Effort) {
    this.#text = text;
    this.#effort = effort;
  }

  /** Whether a part of the text matches. */
  finds(program: Program): boolean {
    return this.#run(program, undefined, () => true);
  }

  /**
   * Passes the end of each match to `accepts` until it returns true. Matches begin at `start`; without it, anywhere.
   */
  #run(program: Program, start: number | undefined, accepts: (end: number) => boolean): boolean {
    const { instructions, reached } = program;
    let waiting = [program.start];
    let next = [] as number[];
    for (let position = start ?? 0; waiting.length > 0; [waiting, next] = [next, waiting]) {
      const round = ++program.round;
      const codePoint = this.#text.codePointAt(position);
      for (let index = waiting.pop(); index !== undefined; index = waiting.pop()) {
        const instruction = instructions[index];
        if (instruction === undefined || reached[index] === round) continue;
        reached[index] = round;
        this.#effort.spend(stepsPerInstruction);
        switch (instruction.op) {
          case op.fail:
            break;
          case op.match:
            if (accepts(position)) return true;
            break;
          case op.alt:
          case op.altMatch:
            waiting.push(instruction.out, instruction.arg);
            break;
          case op.nop:
            waiting.push(instruction.out);
            break;
          case op.capture:
            if (this.#holds(program.lookarounds.get(instruction.arg), position)) waiting.push(instruction.out);
            break;
          case op.assertion:
            if ((instruction.arg & ~conditionsAt(this.#text, position)) === 0) waiting.push(instruction.out);
            break;
          default:
            if (codePoint !== undefined && instruction.matchRune(codePoint)) next.push(instruction.out);
        }
      }
      if (codePoint === undefined) break;
      position += codePoint > 0xffff ? 2 : 1;
      if (start === undefined) next.push(program.start);
    }
    return false;
  }

  #holds(lookaround: Lookaround<Program> | undefined, position: number): boolean {
    if (lookaround === undefined) return true;
    this.#effort.spend(2);
    const { isBehind, isNegated, body } = lookaround;
    return isNegated !== (isBehind ? this.#endsOf(body).has(position) : this.#run(body, position, () => true));
  }

  #endsOf(body: Program): ReadonlySet<number> {
    this.#ends ??= new Map();
    const known = this.#ends.get(body);
    if (known !== undefined) return known;
    const ends = new Set<number>();
    this.#run(body, undefined, (end) => {
      this.#effort.spend(2);
      ends.add(end);
      return false;
    });
    this.#ends.set(body, ends);
    return ends;
  }
}

function conditionsAt(text: string, position: number): number {
  const before = text[position - 1];
  const after = text[position];
  let conditions: number = isWord(before) === isWord(after) ? condition.noWordBoundary : condition.wordBoundary;
  if (before === undefined) conditions |= condition.textStart | condition.lineStart;
  if (before === '\n') conditions |= condition.lineStart;
  if (after === undefined) conditions |= condition.textEnd | condition.lineEnd;
  if (after === '\n') conditions |= condition.lineEnd;
  return conditions;
}

function isWord(c: string | undefined): boolean {
  return c !== undefined && ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c === '_');
}
