import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { chooseByWeight, lowest, type Rank } from './ranked-choice.ts';

const ranks: Readonly<Record<string, Rank>> = {
  spare: { priority: 20, weight: 100 },
  large: { priority: 10, weight: 75 },
  small: { priority: 10, weight: 25 },
  unwanted: { priority: 10, weight: 0 },
};
const rankOf = (name: string): Rank => ranks[name] ?? assert.fail(name);

test('all instances with the lowest priority are found', () => {
  const preferred = lowest(Object.keys(ranks), (name) => rankOf(name).priority);
  assert.deepEqual(preferred, ['large', 'small', 'unwanted']);
});

test('instances are chosen by weight; those of weight 0 almost never', () => {
  const random = new SeededRandom(1);
  const counts: Record<string, number> = { large: 0, small: 0, unwanted: 0 };
  for (let count = 0; count < 10_000; count++) {
    const chosen = chooseByWeight(['unwanted', 'large', 'small'], rankOf, random) ?? assert.fail();
    counts[chosen] = (counts[chosen] ?? 0) + 1;
  }
  const { large = 0, unwanted = 0 } = counts;
  assert.ok(large > 7_200 && large < 7_800, `${large}`);
  assert.ok(unwanted < 20, `${unwanted}`);
});

test('equal weights have no effect', () => {
  assert.equal(chooseByWeight(['large'], rankOf, new SeededRandom(1)), undefined);
  assert.equal(chooseByWeight([], rankOf, new SeededRandom(1)), undefined);
});
