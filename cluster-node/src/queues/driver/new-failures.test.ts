import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GroupState } from '../core/groups/group-state.ts';
import { newFailuresIn } from './new-failures.ts';

test('a failed attempt counts once, even if a checkpoint or a postponement repeats it', () => {
  const group = 'prints';
  const state = new GroupState(group);
  const write = (records, deadLetters = []) => {
    const failures = newFailuresIn({ type: 'write', records, deadLetters }, { state: () => state });
    for (const record of records) state.apply(record);
    return failures;
  };
  const retry = (attempts, reason) => {
    const failure = { origin: '0'.repeat(32), seq: 0, runMs: 0, attempts, retryAtMs: 1, reason };
    return [{ kind: 'retry', group, replay: state.replay, failures: [failure] }];
  };
  const failure = { group, reason: 'no ink' };
  assert.deepEqual(write(retry(0, 'postponed')), []);
  assert.deepEqual(write(retry(1, 'no ink')), [failure]);
  assert.deepEqual(write(state.summary()), []);
  assert.deepEqual(write(retry(1, 'postponed')), []);
  assert.deepEqual(write(retry(2, 'no ink')), [failure]);
  assert.deepEqual(write([], [failure]), [failure]);
});
