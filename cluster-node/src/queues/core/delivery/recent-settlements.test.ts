import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { RecentSettlements } from './recent-settlements.ts';

test('a settlement is remembered without its result', async () => {
  const recent = new RecentSettlements();
  const receipt = { origin: 'a', seq: 1, token: { epoch: 1, counter: 1 }, attempt: 1 };
  const settle = (outcome) => {
    recent.add([{ receipt, outcome }]);
    return new WeakRef(outcome);
  };
  const outcome = settle({ kind: 'done', result: '"large"' });
  // A weak reference keeps its target until the end of the current turn.
  await nextTurn();
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  assert.equal(outcome.deref(), undefined);
  assert.ok(recent.has({ receipt, outcome: { kind: 'done' } }));
});
