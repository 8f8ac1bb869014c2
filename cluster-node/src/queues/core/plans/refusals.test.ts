import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusals, refusedCall } from './refusals.ts';

const [startMs, minuteMs] = [1_700_000_000_000, 60_000];
const record = (atMs, ...refused) => ({ kind: 'refusals', atMs, refused });
const [early, late] = ['early', 'late'].map((name) => refusedCall('ada', [name]));

test('a refusal is kept for more than ten minutes, and then forgotten without further records', () => {
  const refusals = new Refusals(() => startMs);
  refusals.apply(record(startMs, early));
  const isKeptAfter = (minutes) => {
    refusals.advance(minutes * minuteMs);
    return refusals.has(early);
  };
  assert.deepEqual([0, 10.5, 12].map(isKeptAfter), [true, true, false]);
});

test('later records drop old refusals, but not on the word of one clock', () => {
  const isKept = (writerMinutes, ownMinutes) => {
    const refusals = new Refusals(() => startMs + ownMinutes * minuteMs);
    refusals.apply(record(startMs, early));
    refusals.apply(record(startMs + writerMinutes * minuteMs, late));
    return refusals.has(early);
  };
  assert.deepEqual([isKept(10.5, 10.5), isKept(120, 1), isKept(1, 120), isKept(12, 12)], [true, true, true, false]);
});

test('each author leaves room for the next one, and evicts nothing', () => {
  const refusals = new Refusals(() => startMs, 64);
  const fill = (author) => {
    let count = 0;
    while (refusals.hasCapacityFor(refusedCall(author, [])))
      refusals.apply(record(startMs, refusedCall(author, [count++])));
    return count;
  };
  assert.deepEqual(['ada', 'bob', 'eve'].map(fill), [32, 16, 8]);
  assert.equal(refusals.has(refusedCall('ada', [0])), true);
});
