import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fold } from './path-pattern.ts';

const folded = (segment) => fold({ segments: [segment], isPrefix: false }).segments[0];

test('every letter has one form in all its cases, also in languages with their own rules', () => {
  const letters = Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code));
  for (const letter of letters.filter((character) => /\p{Changes_When_Casemapped}/u.test(character))) {
    for (const locale of ['en', 'tr']) {
      for (const other of [letter.toLocaleLowerCase(locale), letter.toLocaleUpperCase(locale)]) {
        assert.equal(folded(other), folded(letter), `${letter} and ${other}`);
      }
    }
  }
});
