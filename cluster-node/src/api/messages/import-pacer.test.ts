import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { vouched } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { ImportPacer } from './import-pacer.ts';

const kibibyte = 1024;

/** `waits` publishes a message that counts `kibibytes`, and returns whether its response has to wait. */
function pacedImports(peerState = 'alive') {
  const clock = new ManualClock();
  const replica = { members: () => [{ state: 'alive' }, { state: peerState }] };
  const pacer = new ImportPacer({ replica, driver: { publisher: { awaitReplicas: async () => {} } } }, clock);
  const waits = (principal, kibibytes) =>
    pacer.pace(principal, { messages: [{ body: 'x'.repeat(kibibytes * kibibyte - 256) }], acks: 1 }, []) !== undefined;
  return { clock, waits };
}

test('an import waits once per MiB, however large its publishes are, and other principals do not wait', async () => {
  for (const kibibytes of [1, 16, 256, 1_024]) {
    const { waits } = pacedImports();
    const publishes = [];
    for (let i = 0; i < 4_096 / kibibytes; i++) {
      publishes.push([waits('import', kibibytes), waits(`${i}`, 1)]);
      await nextTurn();
    }
    assert.equal(publishes.filter(([ofImport]) => ofImport).length, 4, `${kibibytes} KiB`);
    assert.ok(publishes.every(([, ofOther]) => !ofOther));
  }
});

test('during a pause, the concurrent publishes of an import wait too, whatever their size', async () => {
  const { waits } = pacedImports();
  assert.deepEqual([waits('import', 1_024), waits('import', 64)], [true, true]);
  assert.deepEqual([waits('import', 63), waits('import', 1), waits('shop', 64)], [true, true, false]);
  await nextTurn();
  assert.equal(waits('import', 64), false);
});

test('a limited number of publishes join a pause', () => {
  const { waits } = pacedImports();
  waits('import', 1_024);
  assert.equal(Array.from({ length: 1_000 }, () => waits('import', 1)).filter(Boolean).length, 256);
});

test('a principal that publishes less than a MiB per second never waits', () => {
  const { clock, waits } = pacedImports();
  for (let i = 0; i < 100; i++) {
    assert.equal(waits('shop', 100), false);
    clock.advance(100);
  }
});

test('an import does not wait for peers that are away', () => {
  for (const state of ['suspect', 'dead', 'left']) assert.equal(pacedImports(state).waits('import', 2_048), false);
});

test('a large publish with one ack waits for a peer that is behind, and succeeds without that peer', async () => {
  await using node = await TestNode.start();
  await using peer = await TestNode.start({ joins: node });
  peer.connected = false;
  const messages = Array.from({ length: 6 }, () => ({ topic: 'a', body: 'x'.repeat(200_000) }));
  const startedMs = performance.now();
  const { status, body } = await node.post('/v1/messages', { messages });
  assert.ok(performance.now() - startedMs >= 2_000);
  assert.deepEqual([status, body.results.map(({ heldBy }) => heldBy)], [201, Array(6).fill(1)]);
});

test('a wait for replicas does not ask a silent peer about idempotency keys', async () => {
  await using node = await TestNode.start();
  await using _peer = await TestNode.start({ joins: node });
  await using silent = await TestNode.start({ joins: node });
  silent.connected = false;
  const { results } = await node.publish({ messages: [{ topic: 'a', body: 'x' }], acks: 2, timeoutMs: 30_000 });
  // The peer already has the message, so the wait must end without any timer.
  const outcome = node.service.driver.publisher.awaitReplicas(results, { acks: 2, timeoutMs: 2_000 });
  assert.equal(await Promise.race([outcome.then(() => 'ended'), nextTurn('waits')]), 'ended');
});

test('an import pauses only in a batch that it shares with no other principal', async (t) => {
  await using node = await TestNode.start();
  await using _peer = await TestNode.start({ joins: node });
  const { mock: pauses } = t.mock.method(node.service.driver.publisher, 'awaitReplicas', async () => {});
  const importer = vouched(['messages:write'], 'import');
  const messages = Array.from({ length: 6 }, () => ({ topic: 'a', body: 'x'.repeat(200_000) }));
  const batch = { publishes: [{ identity: importer[identityHeader], request: { messages } }] };
  assert.equal((await node.post('/v1/publishes', batch, vouched([], 'bff-web'))).body.responses[0].status, 201);
  assert.equal(pauses.callCount(), 0);
  await node.post('/v1/publishes', batch, importer);
  assert.equal(pauses.callCount(), 1);
});
