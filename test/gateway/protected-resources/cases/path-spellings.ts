/** Other ways to write a path. Whether a server takes one for the same path is for the server to say. */
import type { Dice } from './dice.ts';

export type PathSpelling = (path: string, dice: Dice) => string;

export const encodedSlashes = ['%2F', '%2F', '%2f'];
export const otherSlashes = ['%5C', '\\', '%252F', '%C0%AF', '%EF%BC%8F'];
export const parentSegments = ['..', '..', '..', '%2e%2e', '.%2E', '..;', '..;a=1', '%252e%252e', '..%20'];

/** The letters beyond ASCII that have several cases. */
const otherLetters = Array.from({ length: 0x10000 }, (_, code) => String.fromCharCode(code)).filter((character) =>
  /[\p{Changes_When_Casemapped}--\p{ASCII}]/v.test(character),
);
/** By a small letter of ASCII: the others that a change of case turns into it, such as `İ` and `ı` for `i`. */
const lookAlikes = Map.groupBy(otherLetters, asciiLetterFor);
const hasLookAlike = new RegExp(`[${[...lookAlikes.keys()].join('')}]`, 'gi');

export const pathSpellings: Readonly<Record<string, PathSpelling>> = {
  'upper case': (path, dice) => changeSegment(path, dice, (segment) => segment.toUpperCase()),
  'case of a letter': (path, dice) =>
    replaceOne(path, /[a-z]/gi, dice, (letter) => (letter < 'a' ? letter.toLowerCase() : letter.toUpperCase())),
  'look-alike letter': (path, dice) =>
    replaceOne(path, hasLookAlike, dice, (letter) =>
      encodeURIComponent(dice.pick(lookAlikes.get(letter.toLowerCase()) ?? [])),
    ),
  'encoded letter': (path, dice) => replaceOne(path, /[a-z.]/gi, dice, (letter) => `%${hexOf(letter)}`),
  'other encoding': (path, dice) =>
    replaceOne(path, /[a-z]/gi, dice, (letter) =>
      dice.pick([`%25${hexOf(letter)}`, `%u00${hexOf(letter)}`, encodeURIComponent(fullWidth(letter))]),
    ),
  'encoded slash': (path, dice) => replaceSlashes(path, dice, dice.pick(encodedSlashes)),
  'other slash': (path, dice) => replaceSlashes(path, dice, dice.pick(otherSlashes)),
  'doubled slash': (path, dice) => replaceOne(path, /\//g, dice, () => dice.pick(['//', '//', '/%2F', '%2F/', '/;/'])),
  'doubled prefix': (path) => path.replace(/^\/[^/]+/, '$&$&'),
  'final slash': (path, dice) => path + dice.pick(['/', '/', '/', '//', '%2F', '/.', '%2F.', '/;', '/%20']),
  'dot segment': (path, dice) =>
    replaceOne(path, /\//g, dice, () => {
      const slash = dice.pick(['/', ...encodedSlashes]);
      const segments = dice.chance(0.5) ? [dice.pick(['.', '%2e', '.;'])] : ['ada', dice.pick(parentSegments)];
      return `/${segments.join(slash)}${slash}`;
    }),
  '; parameter': (path, dice) =>
    changeSegment(path, dice, (segment) => segment + dice.pick([';', ';a=1', ';jsessionid=1', '%3Ba=1'])),
  'end of a segment': (path, dice) =>
    changeSegment(
      path,
      dice,
      (segment) => segment + dice.pick(['.', '%20', '%09', '%0A', '%00', '+', '%A0', '%C2%A0', '%']),
    ),
  'encoded end of the path': (path, dice) =>
    changeSegment(path, dice, (segment) => segment + dice.pick(['%3F', '%3F', '%23', '%3Fa=1', '%2F%3F', '%253F'])),
  'query or fragment': (path, dice) => path + dice.pick(['?', '?a=/../b', '#', '#/ada', '#/../status', '%3F', '%23']),
};

/** Returns '' if there is none. Turkish has the mapping of `İ` to `i` that Go, Java and Python's `re` always use. */
function asciiLetterFor(letter: string): string {
  const cases = ['en', 'tr'].flatMap((locale) => [letter.toLocaleLowerCase(locale), letter.toLocaleUpperCase(locale)]);
  return cases.find((other) => /^[a-z]$/i.test(other))?.toLowerCase() ?? '';
}

/** Normalization turns the result back into `letter`. */
function fullWidth(letter: string): string {
  return String.fromCharCode(letter.charCodeAt(0) + 'ａ'.charCodeAt(0) - 'a'.charCodeAt(0));
}

function hexOf(letter: string): string {
  return letter.charCodeAt(0).toString(16);
}

function changeSegment(path: string, dice: Dice, change: (segment: string) => string): string {
  return replaceOne(path, /[^/]+/g, dice, change);
}

/** Replaces one of the inner slashes, or all from that one on. */
function replaceSlashes(path: string, dice: Dice, slash: string): string {
  if (dice.chance(0.4)) return replaceOne(path, /(?<!^)\//g, dice, () => slash);
  const kept = 2 + dice.below(2);
  const segments = path.split('/');
  const from = Math.max(1, Math.min(kept, segments.length - 2));
  return [...segments.slice(0, from), segments.slice(from).join(slash)].join('/');
}

function replaceOne(text: string, pattern: RegExp, dice: Dice, change: (found: string) => string): string {
  const all = [...text.matchAll(pattern)];
  if (all.length === 0) return text;
  const { index, 0: found } = dice.pick(all);
  return text.slice(0, index) + change(found) + text.slice(index + found.length);
}
