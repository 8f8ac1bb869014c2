import assert from 'node:assert/strict';
import { it, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { everyOrigin } from '../../../network/wire/messages.ts';
import type { ReplicaEffect, ReplicaEvent } from '../events.ts';
import { record } from '../members/member.fixture.ts';
import { TestReplica } from '../replica.fixture.ts';
import { draft } from './origin.fixture.ts';

/** Like a node, this passes on the result of each commit whenever the store has it. */
async function start() {
  const node = await TestReplica.start({ index: 1 });
  const effects: ReplicaEffect[] = [];
  const thrown: unknown[] = [];
  const step = (event: ReplicaEvent): void => {
    for (const effect of node.replica.step(event, { wallMs: 1_700_000_000_000, monotonicMs: node.nowMs })) {
      effects.push(effect);
      if (effect.type !== 'commit') continue;
      const { commitId, segments } = effect;
      node.store.log
        .commit(segments)
        .then(
          () => step({ type: 'committed', commitId }),
          (error: unknown) => step({ type: 'commit-failed', commitId, reason: String(error) }),
        )
        .catch((error: unknown) => thrown.push(error));
    }
  };
  const publish = async (ticket: number, bytes = 10): Promise<void> => {
    step({ type: 'publish', orders: [{ ticket, drafts: [draft(bytes)], acks: 1, timeoutMs: 0 }] });
    await nextTurn();
  };
  const seqOf = (ticket: number): number | undefined =>
    effects.flatMap((one) => (one.type === 'settled' && one.ticket === ticket ? one.placements : []))[0]?.seq;
  return { node, effects, thrown, step, publish, seqOf };
}

function failReads(t: TestContext, { store }: TestReplica, error: Error): void {
  for (const read of ['get', 'range'] as const) {
    t.mock.method(store.disk, read, () => {
      throw error;
    });
  }
}

const closed = new GrapevineError('UNAVAILABLE', 'The database is closed.');

/** Starts a node whose second commit has failed while the first commit still waits for the disk. */
async function startWithOvertakenCommit(t: TestContext) {
  const started = await start();
  started.node.store.disk.hold();
  await started.publish(1);
  // The store refuses a commit at once if it cannot prepare it, for example because a record of a view is corrupted.
  t.mock.method(started.node.store.log.erasures, 'writing', () => assert.fail('corrupted'), { times: 1 });
  await started.publish(2, 20_000);
  assert.ok(started.effects.some((one) => one.type === 'rejected' && one.ticket === 2));
  started.node.nowMs += 1_000;
  return started;
}

it('advertises and continues a commit that reaches the disk after a later one has failed', async (t) => {
  const { node, thrown, publish, seqOf } = await startWithOvertakenCommit(t);
  node.store.disk.release();
  await nextTurn();
  assert.equal(node.replica.flushed.size(node.signer.origin), 1);
  await publish(3);
  assert.deepEqual([seqOf(3), thrown], [1, []]);
});

it('signs no other entries for the places of a commit that can still reach the disk', async (t) => {
  const { node, thrown, publish } = await startWithOvertakenCommit(t);
  await publish(3, 11);
  await publish(4, 20_000);
  node.store.disk.release();
  await nextTurn();
  assert.deepEqual([node.store.log.heads().map(({ size }) => size), thrown], [[1], []]);
});

it('survives a commit that fails because the database is being reopened', async (t) => {
  const { node, effects, thrown, step, publish, seqOf } = await start();
  await publish(1);
  failReads(t, node, closed);
  await publish(2);
  node.nowMs += 1_000;
  await publish(3);
  assert.deepEqual(thrown, []);
  const causes = effects.flatMap((one) => (one.type === 'rejected' ? one.why : []));
  assert.deepEqual(causes, ['store-failed', 'store-refuses']);
  t.mock.restoreAll();
  step({ type: 'store-recovered' });
  await publish(4);
  assert.equal(seqOf(4), 1);
});

it('responds to a pull without segments while the database is being reopened', async (t) => {
  const { node, effects, step, publish } = await start();
  await publish(1);
  failReads(t, node, closed);
  const request = { requestId: 1, budget: 1_000, range: everyOrigin, vector: [], root: new Uint8Array(32) };
  const peer = record(2);
  const message = { type: 'pull-request', ...request, partials: [], members: [peer] } as const;
  step({ type: 'message', sender: peer.origin, message });
  const pieces = effects.flatMap((one) => (one.type === 'send' && 'pieces' in one.message ? [one.message.pieces] : []));
  assert.deepEqual(pieces, [[]]);
});

it('ends its trouble some time after the last failed commit, even if nothing is written', async (t) => {
  const { node, publish } = await start();
  t.mock.method(node.store.log.erasures, 'writing', () => assert.fail('corrupted'));
  for (const ticket of [1, 2]) {
    await publish(ticket);
    await node.pass(9_000);
    assert.match(node.replica.trouble ?? '', /corrupted/);
  }
  await node.pass(3_000);
  assert.equal(node.replica.trouble, undefined);
});
