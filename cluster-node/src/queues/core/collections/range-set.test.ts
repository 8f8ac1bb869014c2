import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { type Range, RangeSet } from './range-set.ts';

const range = fc.tuple(fc.nat(40), fc.nat(8)).map(([from, length]): Range => [from, from + length]);

describe('a set of ranges', () => {
  it('contains what was added, in the fewest ranges, whatever the order', async () => {
    await fc.assert(
      fc.property(fc.array(range, { maxLength: 12 }), (ranges) => {
        const set = new RangeSet(ranges);
        const isIn = (seq: number): boolean => ranges.some(([from, end]) => seq >= from && seq < end);
        for (let seq = 0; seq < 50; seq++) {
          assert.equal(set.has(seq), isIn(seq), `${seq}`);
          let end = seq;
          while (isIn(end)) end++;
          assert.equal(set.endAt(seq), end);
          const later = Array.from({ length: 50 }, (_, i) => seq + i).find(isIn);
          assert.equal(set.firstAt(seq), later ?? Number.POSITIVE_INFINITY);
        }
        const expected: Range[] = [];
        for (let seq = 0; seq < 50; seq++) {
          if (isIn(seq) && !isIn(seq - 1)) expected.push([seq, seq]);
          const last = expected.at(-1);
          if (isIn(seq) && last !== undefined) expected.splice(-1, 1, [last[0], seq + 1]);
        }
        assert.deepEqual(set.ranges(), expected);
        assert.deepEqual(new RangeSet(ranges.toReversed()).ranges(), expected);
        assert.equal(set.floor, expected[0]?.[0] === 0 ? expected[0][1] : 0);
        const gaps = new RangeSet(set.gapsIn([5, 45]));
        for (let seq = 0; seq < 50; seq++) assert.equal(gaps.has(seq), seq >= 5 && seq < 45 && !isIn(seq), `${seq}`);
      }),
    );
  });
});
