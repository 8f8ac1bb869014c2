import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deliveries } from './deliveries.ts';

/** Publishes three messages, and returns the problems of a receiver that gets those with these numbers. */
async function problemsOf(numbers, isOrdered = true) {
  const problems = [];
  const deliveries = new Deliveries((problem) => problems.push(problem));
  async function* received() {
    const bodies = [deliveries.next('a'), deliveries.next('a'), deliveries.next('a')];
    for (const number of numbers) yield bodies[number - 1];
  }
  await deliveries.check('Ada', received(), () => isOrdered);
  assert.equal(problems.pop(), 'Ada has ended');
  return [...problems, ...deliveries.missing()];
}

test('duplicates, another order and missing messages are problems', async () => {
  assert.deepEqual(await problemsOf([1, 2, 3]), []);
  assert.deepEqual(await problemsOf([1, 2, 2, 3]), ['Ada got a#2 twice']);
  assert.deepEqual(await problemsOf([1, 3, 2]), ['Ada got a#3 before a#2']);
  assert.deepEqual(await problemsOf([1, 3, 2], false), []);
  assert.deepEqual(await problemsOf([1]), ['Ada lacks a#2, a#3']);
});
