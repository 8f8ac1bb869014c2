/** Rewrites the parts of a JavaScript regular expression that re2js does not know, or gives another meaning. */
import { RE2JS } from 're2js';

/** A regular expression in the syntax of RE2. In the place of each lookaround, it has an empty group. */
export interface TranslatedPattern {
  readonly source: string;
  /** The pattern's lookarounds, keyed by the names of the empty groups that replace them. */
  readonly lookarounds: ReadonlyMap<string, Lookaround<TranslatedPattern>>;
}

export interface Lookaround<Body> {
  readonly isBehind: boolean;
  readonly isNegated: boolean;
  readonly body: Body;
}

/** Thrown for a pattern that cannot be used. */
export class PatternError extends Error {}

const escapes = String.raw`\\[pP]\{[^}]*\}|\\u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|\\k<|\\.`;
const characterClass = String.raw`\[\^?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]`;
const count = String.raw`\{\d+(?:,\d*)?\}`;
/** RE2's quoted text, an escape, a character class, a count, the start of a lookaround, or one character. */
const tokenPattern = new RegExp(String.raw`\\Q.*?(?:\\E|$)|${escapes}|${characterClass}|${count}|\(\?<?[=!]|.`, 'gs');
const escapePattern = new RegExp(escapes, 'gs');

/**
 * Sets of characters that RE2 does not have or defines differently. Each ends with a range, so that a hyphen can follow
 * it in a class.
 */
const sets: ReadonlyMap<string, string> = new Map([
  ['\\s', String.raw`\t-\r \xa0\u1680\u202f\u205f\u3000\ufeff\u2000-\u200a\u2028-\u2029`],
  [
    '\\S',
    String.raw`\x00-\x08\x0e-\x1f!-\x9f\xa1-\u167f\u1681-\u1fff\u200b-\u2027\u202a-\u202e\u2030-\u205e\u2060-\u2fff\u3001-\ufefe\uff00-\u{10ffff}`,
  ],
  ['\\p{Regional_Indicator}', String.raw`\u{1f1e6}-\u{1f1ff}`],
]);
const dot = String.raw`[^\n\r\u2028\u2029]`;

/** RE2's names for the properties that have other names in JavaScript. */
const properties: ReadonlyMap<string, string> = new Map(
  Object.entries({
    L: 'Letter',
    LC: 'Cased_Letter',
    Lu: 'Uppercase_Letter',
    Ll: 'Lowercase_Letter',
    Lt: 'Titlecase_Letter',
    Lm: 'Modifier_Letter',
    Lo: 'Other_Letter',
    M: 'Mark Combining_Mark',
    Mn: 'Nonspacing_Mark',
    Mc: 'Spacing_Mark',
    Me: 'Enclosing_Mark',
    N: 'Number',
    Nd: 'Decimal_Number digit',
    Nl: 'Letter_Number',
    No: 'Other_Number',
    P: 'Punctuation punct',
    Pc: 'Connector_Punctuation',
    Pd: 'Dash_Punctuation',
    Ps: 'Open_Punctuation',
    Pe: 'Close_Punctuation',
    Pi: 'Initial_Punctuation',
    Pf: 'Final_Punctuation',
    Po: 'Other_Punctuation',
    S: 'Symbol',
    Sm: 'Math_Symbol',
    Sc: 'Currency_Symbol',
    Sk: 'Modifier_Symbol',
    So: 'Other_Symbol',
    Z: 'Separator',
    Zs: 'Space_Separator',
    Zl: 'Line_Separator',
    Zp: 'Paragraph_Separator',
    C: 'Other',
    Cc: 'Control cntrl',
    Cf: 'Format',
    Cs: 'Surrogate',
    Co: 'Private_Use',
    Cn: 'Unassigned',
    Ascii: 'ASCII',
  }).flatMap(([own, others]) => others.split(' ').map((other) => [other, own])),
);

/** Throws `PatternError`. Leaves other mistakes to the parser of re2js. */
export function translatePattern(source: string): TranslatedPattern {
  const tokens = source.match(tokenPattern) ?? [];
  const outline = tokens.map((token) => (token.length === 1 ? token : ' ')).join('');
  // Only RE2 has flags such as `(?i)`, so such a pattern has RE2's meaning.
  if (!/\(\?[imsU-]+[:)]/.test(outline)) return translated(tokens);
  if (tokens.some(startsLookaround)) throw new PatternError('flags such as (?i) cannot be combined with lookarounds');
  return { source: translateEscapes(source), lookarounds: new Map() };
}

/**
 * Escapes that re2js must not translate, because stored schemas have to keep their meaning. re2js would give `\s` and
 * `\S` their meaning in JavaScript, also in a pattern for RE2 and inside `\Q…\E`. So these two pass the translation as
 * properties that do not exist. And re2js would reject `\k` beside a named group.
 */
const maskedEscapes = new Map([
  ['\\s', '\\p{masked_s}'],
  ['\\S', '\\p{masked_S}'],
  ['\\k', 'k'],
]);

function translateEscapes(source: string): string {
  const masked = source.replace(/\\./gs, (token) => maskedEscapes.get(token) ?? token);
  return RE2JS.translateRegExp(masked).replace(/\\p\{masked_([sS])\}/g, '\\$1');
}

function translated(tokens: readonly string[]): TranslatedPattern {
  const lookarounds = new Map<string, Lookaround<TranslatedPattern>>();
  let source = '';
  for (let i = 0; i < tokens.length; i++) {
    const token = tokens[i] ?? '';
    if (startsLookaround(token)) {
      const end = endOfGroup(tokens, i);
      const name = `lookaround__${i}`;
      const body = translated(tokens.slice(i + 1, end));
      lookarounds.set(name, { isBehind: token.includes('<'), isNegated: token.includes('!'), body });
      source += `(?<${name}>)`;
      i = end;
    } else if (token.startsWith('[')) source += token.replace(escapePattern, escapeInClass);
    // RE2 reads a count with leading zeros as literal text.
    else if (token.startsWith('{')) source += token.replace(/\b0+\B/g, '');
    else if (sets.has(token)) source += `[${sets.get(token)}]`;
    else source += token === '.' ? dot : escapeAnywhere(token);
  }
  return { source: translateEscapes(source), lookarounds };
}

function startsLookaround(token: string): boolean {
  return token.startsWith('(?');
}

function endOfGroup(tokens: readonly string[], start: number): number {
  for (let i = start, depth = 0; i < tokens.length; i++) {
    if (tokens[i]?.startsWith('(') === true) depth++;
    else if (tokens[i] === ')' && --depth === 0) return i;
  }
  throw new PatternError('missing closing )');
}

function escapeInClass(token: string): string {
  return token === '\\b' ? '\\x08' : (sets.get(token) ?? escapeAnywhere(token));
}

function escapeAnywhere(token: string): string {
  if (token === '\\k<') throw new PatternError(`invalid escape sequence: ${token}`);
  // A surrogate pair, such as `\uD83D\uDE00`: the two escapes are replaced by the one character that they encode.
  if (/^\\u.{10}$/.test(token)) return JSON.parse(`"${token}"`);
  const [, letter, name] = /^\\([pP])\{(?:(?:General_Category|gc|Script|sc)=)?(.*)\}$/.exec(token) ?? [];
  return name === undefined ? token : `\\${letter}{${properties.get(name) ?? name}}`;
}
