import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { Effort } from './effort.ts';
import { compilePattern } from './pattern.ts';

function matches(source, text) {
  const pattern = compilePattern(source, 100_000);
  assert.equal(pattern.problem, undefined, source);
  const effort = new Effort();
  return effort.within(100_000, () => pattern.test(text, effort), 'too many steps');
}

test("patterns match the same texts as in JavaScript's engine", async () => {
  const characters = String.raw`a b . \s \S \w \d [^a] [\s\d] [^\S\n] [\b(] [^] [] \. \ud83c\udf47 \u{e9} \p{Letter} \P{Script=Latin}`;
  const character = fc.constantFrom(...characters.split(' '));
  const quantifier = fc.constantFrom('', '', '*', '+?', '?', '{2}', '{0,2}');
  const joined = (...parts) => fc.tuple(...parts).map((texts) => texts.join(''));
  const group = (starts, body) => joined(fc.constantFrom(...starts), body, fc.constant(')'));
  const { pattern } = fc.letrec((tie) => ({
    term: fc.oneof(
      { maxDepth: 3 },
      joined(character, quantifier),
      fc.constantFrom('^', '$', '\\b'),
      joined(group(['(', '(?:'], tie('pattern')), quantifier),
      group(['(?=', '(?!', '(?<=', '(?<!'], tie('pattern')),
    ),
    pattern: fc.oneof(tie('term'), joined(tie('term'), fc.constantFrom('', '', '|'), tie('term'))),
  }));
  const text = fc.string({ unit: fc.constantFrom(...'aab1. \n\r\b\u00a0\u2028é🍇'), maxLength: 5 });
  const agrees = (source, texts) => {
    // V8 also tries the position inside a surrogate pair, unless the search is spelt out.
    const own = new RegExp(`^[^]*?(?:${source})`, 'u');
    for (const one of texts) assert.equal(matches(source, one), own.test(one));
  };
  await fc.assert(fc.property(pattern, fc.array(text, { minLength: 4, maxLength: 4 }), agrees), {
    seed: 1,
    numRuns: 1_000,
  });
});

test("patterns can use RE2's syntax", () => {
  const examples = [
    ['(?i)^[[:alpha:]]+\\-\\d\\z', 'aB-1', 'a1-1'],
    ['(?s)^(?P<all>.)$', '\n', 'ab'],
    ['(?m)^b$', 'a\nb\nc', 'ab'],
    ['(?i)^\\s[\\S]$', ' \u00a0', '\u00a0a'],
    ['^\\Q.\\s(?=\\E\\pL[\\w-.]$', '.\\s(?=é-', 'a (?=é-'],
  ];
  for (const [source, good, bad] of examples)
    assert.deepEqual([matches(source, good), matches(source, bad)], [true, false], source);
});

test('a lookahead that reads the rest of the text at every position runs out of steps', () => {
  assert.equal(matches('(?=.*x)', 'a'.repeat(10_000)), 'too many steps');
});

test('counts can have leading zeros, as in JavaScript', () => {
  for (const source of ['^a{02}$', '^a{01,002}$', '^a{00,02}$', '^\\u{0061}{02,}$', '^[{02}a]{2}$']) {
    const texts = ['', 'a', 'aa', 'aaa', 'a{02}', '00'];
    const own = new RegExp(source, 'u');
    for (const text of texts) assert.equal(matches(source, text), own.test(text), `${source} ${text}`);
  }
});

test('the refusal of nested counts says that they are multiplied', () => {
  assert.equal(matches('^(a{1,50}b){1,20}$', 'abab'), true);
  assert.match(compilePattern('^(a{1,63}b){1,20}$', 100_000).problem, /1,000.* multiplied; found `\{1,20\}`/);
});
