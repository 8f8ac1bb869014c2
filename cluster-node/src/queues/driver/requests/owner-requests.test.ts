import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OwnerRequests } from './owner-requests.ts';

for (const [hasQuorum, expectedMs] of [
  [true, 8_000],
  [false, 2_000],
]) {
  test(`an unconfirmed request fails after ${expectedMs} ms if its node has ${hasQuorum ? 'a' : 'no'} quorum`, async () => {
    const driver = {
      clock: new ManualClock(),
      hasStarted: true,
      queues: { ownerOf: () => 'this node' },
      isWorthWaiting: () => hasQuorum,
      request: () => new Promise(() => {}),
    };
    const seen = { code: undefined, afterMs: 0 };
    new OwnerRequests({ driver }).confirmed({ type: 'remove', group: 'jobs' }).catch(({ code }) => (seen.code = code));
    for (; seen.code === undefined && seen.afterMs < 60_000; seen.afterMs += 1_000) {
      driver.clock.advance(1_000);
      await nextTurn();
    }
    assert.deepEqual(seen, { code: 'NO_QUORUM', afterMs: expectedMs });
  });
}

/** Sends a request to `node-1`, whose core always gives `response`. Returns the outcome, and the seconds it took. */
async function outcomeOf(response, { request, waitMs = 0, signals = [], ...state } = {}) {
  const clock = new ManualClock();
  const driver = {
    clock,
    nodeName: 'node-1',
    hasQuorum: true,
    hasOwners: true,
    queues: { ownerOf: () => 'a' },
    request: async () => response,
    ...state,
  };
  const members = () => [
    { name: 'node-1', origin: 'a', state: 'alive' },
    { name: 'node-2', origin: 'b', state: 'alive' },
    { name: 'node-3', origin: 'c', state: 'dead' },
  ];
  let outcome: string | undefined;
  new OwnerRequests({ driver, node: { members } })
    .request(() => ({ type: 'remove', group: 'jobs', ...request }), waitMs, signals)
    .then(
      ({ type }) => (outcome = type),
      ({ code, extensions }) => (outcome = extensions?.owner === undefined ? code : `${code} ${extensions.owner}`),
    );
  for (let seconds = 0; seconds < 60; seconds++) {
    await nextTurn();
    if (outcome !== undefined) return [outcome, seconds];
    clock.advance(1_000);
  }
}

test('a refusal is retried only if it is temporary, and names another owner only if that owner is alive', async () => {
  const refused = (why, more) => ({ type: 'refused', why, ...more });
  const withoutOwner = (first) => ({ queues: { ownerOf: () => undefined }, firstOwnerOf: () => first });
  const cases = [
    [{ type: 'removed' }, {}, 'removed', 0],
    [{ type: 'removed' }, withoutOwner('node-1'), 'removed', 0],
    [{ type: 'removed' }, withoutOwner(undefined), 'removed', 0],
    [{ type: 'removed' }, withoutOwner('node-2'), 'NOT_OWNER node-2', 0],
    [refused('abandoned'), {}, 'refused', 0],
    [refused('no-group'), {}, 'NO_GROUP', 0],
    [refused('store-failed', { failure: { code: 'DISK_FULL' } }), {}, 'DISK_FULL', 0],
    [refused('not-owner', { owner: 'b' }), {}, 'NOT_OWNER node-2', 0],
    [refused('not-owner', { owner: 'b' }), { hasQuorum: false }, 'NO_QUORUM', 2],
    [refused('not-owner', { owner: 'b' }), { hasOwners: false }, 'UNAVAILABLE', 2],
    [refused('not-owner', { owner: 'c' }), {}, 'UNAVAILABLE', 2],
    [refused('no-owner', { owner: 'a' }), {}, 'UNAVAILABLE', 2],
    [refused('no-owner'), { waitMs: 5_000 }, 'UNAVAILABLE', 5],
    [refused('no-owner'), { signals: [AbortSignal.abort()] }, 'UNAVAILABLE', 0],
    [refused('no-owner'), { request: { type: 'lease' } }, 'UNAVAILABLE', 2],
    [refused('no-quorum'), { waitMs: 5_000 }, 'NO_QUORUM', 2],
    [refused('not-confirmed'), {}, 'NO_QUORUM', 2],
    [refused('not-confirmed'), { request: { type: 'lease' } }, 'NO_QUORUM', 0],
  ];
  for (const [i, [response, options, ...expected]] of cases.entries()) {
    assert.deepEqual(await outcomeOf(response, options), expected, `case ${i}`);
  }
});
