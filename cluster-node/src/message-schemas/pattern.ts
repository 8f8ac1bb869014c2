import { RE2JS, RE2JSException } from 're2js';
import type { Effort } from './effort.ts';
import { type Instruction, type Program, Search } from './pattern-program.ts';
import { PatternError, type TranslatedPattern, translatePattern } from './pattern-syntax.ts';

/** Maximum length of a pattern in characters. Repetitions can make its program a thousand times as long. */
const maxLength = 2_000;
/**
 * The start of the error message for an invalid repeat count, such as `a{2000}`. The limit of 1,000 comes from re2js.
 */
const expectedCounts = 'expected ascending counts of at most 1,000, where nested counts are multiplied; found';
/**
 * An alternative that never matches. It keeps re2js from preparing its one-pass engine, which takes up to seconds for a
 * pattern with `^`.
 */
const noMatch = String.raw`\b\B|`;

/**
 * A regular expression whose steps are counted. JavaScript's own engine needs years for some patterns and short texts.
 */
export interface Pattern {
  /** About the number of instructions, on which memory and the time to compile depend. */
  readonly size: number;
  /** Whether a part of `text` matches. */
  test(text: string, effort: Effort): boolean;
}

/**
 * Compiles a regular expression in the syntax of JavaScript or RE2. Returns the reason if it is invalid, has
 * backreferences, or is larger than `maxSize`.
 */
export function compilePattern(source: string, maxSize: number): Pattern | { readonly problem: string } {
  if (source.length > maxLength) return { problem: `expected at most ${maxLength} characters, found ${source.length}` };
  const tooLarge = {
    problem: 'the patterns of this schema are too large together; use fewer, or smaller counts in {…}',
  };
  const classes = sizeOfClasses(source);
  if (classes > maxSize) return tooLarge;
  try {
    const program = compiled(translatePattern(source));
    const size = classes + sizeOf(program);
    return size > maxSize ? tooLarge : { size, test: (text, effort) => new Search(text, effort).finds(program) };
  } catch (error) {
    if (!(error instanceof RE2JSException || error instanceof PatternError)) throw error;
    const reason = error.message.replace(/^error parsing regexp: /, '').replace(noMatch, '');
    if (reason.startsWith('invalid repeat count')) return { problem: reason.replace(/^[^:]+:/, expectedCounts) };
    const isBackreference = /^invalid escape sequence: `?\\(?:[1-9]|k<)/.test(reason);
    return { problem: isBackreference ? 'backreferences are not supported, because they can take very long' : reason };
  }
}

/**
 * Some character classes take as long to compile as many instructions: Unicode properties, and wide ranges whose case
 * is ignored.
 */
function sizeOfClasses(source: string): number {
  const count = (pattern: RegExp): number => source.match(pattern)?.length ?? 0;
  const foldedRanges = /\(\?[msU]*i/.test(source) ? count(/-(?:\\u|\\x\{|\\?\P{ASCII})/gu) : 0;
  return 200 * count(/\\p/gi) + 5_000 * foldedRanges;
}

function compiled({ source, lookarounds }: TranslatedPattern): Program {
  const expression = RE2JS.compile(noMatch + source);
  const { inst, start }: { inst: readonly Instruction[]; start: number } = expression.re2().prog;
  const groups = expression.namedGroups();
  return {
    instructions: inst,
    start,
    lookarounds: new Map(
      [...lookarounds].map(([name, one]) => [2 * Number(groups[name]), { ...one, body: compiled(one.body) }]),
    ),
    reached: new Float64Array(inst.length),
    round: 0,
  };
}

function sizeOf({ instructions, lookarounds }: Program): number {
  return [...lookarounds.values()].reduce((sum, { body }) => sum + sizeOf(body), instructions.length);
}
