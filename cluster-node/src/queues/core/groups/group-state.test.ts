import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { type GroupRecord, noReplay } from '../records/records.ts';
import { GroupState } from './group-state.ts';

const group = 'jobs';
const position = fc.record({ origin: fc.constantFrom('a', 'b'), seq: fc.nat(9) });
const token = fc.record({ epoch: fc.integer({ min: 1, max: 3 }), counter: fc.integer({ min: 1, max: 5 }) });
const attempt = fc.integer({ min: 1, max: 4 });
/** The last replay that the writer of a record knew. */
const replay = fc.constantFrom(noReplay, { epoch: 1, counter: 9 }, { epoch: 2, counter: 9 });

const record: fc.Arbitrary<GroupRecord> = fc.oneof(
  fc.tuple(position, replay).map(([{ origin, seq }, after]): GroupRecord => {
    return { kind: 'settle', group, replay: after, settled: [{ origin, ranges: [[Math.max(0, seq - 1), seq + 1]] }] };
  }),
  fc.tuple(position, replay).map(([{ origin, seq }, of]): GroupRecord => {
    return {
      kind: 'replay',
      group,
      token: of,
      positions: of === noReplay ? [] : [{ origin, ranges: [[seq, seq + 4]] }],
    };
  }),
  fc.tuple(position, replay, attempt, fc.nat(99), fc.constantFrom('busy', 'slow')).map(
    ([at, after, attempts, retryAtMs, reason]): GroupRecord => ({
      kind: 'retry',
      group,
      replay: after,
      failures: [{ ...at, runMs: retryAtMs % 2, attempts, retryAtMs, reason }],
    }),
  ),
  fc.tuple(position, replay, attempt, token, fc.nat(99)).map(
    ([at, after, number, of, leaseMs]): GroupRecord => ({
      kind: 'hold',
      group,
      replay: after,
      holds: [{ ...at, runMs: leaseMs % 2, attempt: number, token: of, heldMs: 0, leaseMs }],
    }),
  ),
  // No two definitions have the same token.
  token.map((of): GroupRecord => {
    const rules = { topics: [group], isOrdered: false, maxAttempts: of.counter, maxInFlight: 9, isPaused: false };
    return { kind: 'define', group, token: of, rules };
  }),
);

function stateAfter(records: readonly GroupRecord[]): GroupState {
  const state = new GroupState(group);
  for (const each of records) state.apply(each);
  return state;
}

/** Everything that an owner reads from a state. */
function contentOf(state: GroupState): unknown {
  const positions: LogPosition[] = ['a', 'b'].flatMap((origin) =>
    Array.from({ length: 12 }, (_, seq) => ({ origin, seq })),
  );
  const messages = positions.map((at) => (state.isSettled(at) ? 'settled' : [state.failure(at), state.hold(at)]));
  for (const at of positions) {
    const next = positions.find(
      ({ origin, seq }) => origin === at.origin && seq >= at.seq && !state.isSettled({ origin, seq }),
    );
    assert.equal(state.settledUntil(at), next?.seq ?? state.settledUntil({ origin: at.origin, seq: 11 }));
  }
  return [state.rules, messages, [...state.floor()].filter(([, floor]) => floor > 0).sort()];
}

describe('the state of a group', () => {
  it('does not depend on the order of the records, nor on repetitions', async () => {
    const shuffled = fc
      .array(record, { maxLength: 25 })
      .chain((records) =>
        fc.tuple(
          fc.constant(records),
          fc.shuffledSubarray([...records, ...records], { minLength: 2 * records.length }),
        ),
      );
    await fc.assert(
      fc.property(shuffled, ([records, others]) => {
        assert.deepEqual(contentOf(stateAfter(others)), contentOf(stateAfter(records)));
      }),
    );
  });

  it('is complete in a summary alone', async () => {
    await fc.assert(
      fc.property(fc.array(record, { maxLength: 25 }), (records) => {
        const state = stateAfter(records);
        assert.deepEqual(contentOf(stateAfter(state.summary())), contentOf(state));
      }),
    );
  });

  it('allows records to be erased that an earlier checkpoint covers', () => {
    const state = new GroupState(group);
    state.apply({ kind: 'checkpoint', group, replaces: new Map([['a', 5]]) });
    assert.deepEqual(
      [4, 5].map((seq) => state.isReplaced({ origin: 'a', seq })),
      [true, false],
    );
    assert.equal(state.isReplaced({ origin: 'b', seq: 0 }), false);
  });
});

it('after any replays and checkpoints, a message is settled if that was the last thing to happen to it', async () => {
  const step = fc.record({
    kind: fc.constantFrom('settle', 'replay', 'checkpoint'),
    from: fc.nat(11),
    length: fc.nat(5),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      let state = new GroupState(group);
      const expected = Array.from({ length: 16 }, () => false);
      for (const [i, { kind, from, length }] of steps.entries()) {
        const positions = [{ origin: 'a', ranges: [[from, from + length]] }];
        if (kind === 'checkpoint') state = stateAfter(state.summary());
        else expected.fill(kind === 'settle', from, from + length);
        if (kind === 'settle') state.apply({ kind, group, replay: state.replay, settled: positions });
        if (kind === 'replay')
          for (const one of state.replayRecords({ epoch: 1, counter: i }, positions)) state.apply(one);
        assert.deepEqual(
          expected.map((_, seq) => state.isSettled({ origin: 'a', seq })),
          expected,
        );
      }
    }),
    { seed: 1, numRuns: 300 },
  );
});

it('finds the end of settled messages among any number of replayed ones', () => {
  const state = new GroupState(group);
  const token = { epoch: 1, counter: 1 };
  const all = [{ origin: 'a', ranges: [[0, 600_000]] }];
  const ranges = Array.from({ length: 200_000 }, (_, i) => [3 * i, 3 * i + 2]);
  state.apply({ kind: 'settle', group, replay: noReplay, settled: all });
  state.apply({ kind: 'replay', group, token, positions: all });
  state.apply({ kind: 'settle', group, replay: token, settled: [{ origin: 'a', ranges }] });
  const ends = [0, 2, 4, 599_997].map((seq) => state.settledUntil({ origin: 'a', seq }));
  assert.deepEqual([ends, state.floor().get('a')], [[2, 2, 5, 599_999], 2]);
});

it('a job has finished only if a record names it, and not if a settlement merely covers it', () => {
  const state = new GroupState(group);
  state.apply({ kind: 'finish', group, finished: [{ origin: 'a', ranges: [[1, 3]] }] });
  state.apply({ kind: 'settle', group, replay: noReplay, settled: [{ origin: 'a', ranges: [[0, 2]] }] });
  const places = [0, 1, 2].map((seq) => ({ origin: 'a', seq }));
  assert.deepEqual(
    places.map((one) => state.hasFinished(one)),
    [false, true, false],
  );
  assert.equal(state.hasBegun(places[2]), true);
});
