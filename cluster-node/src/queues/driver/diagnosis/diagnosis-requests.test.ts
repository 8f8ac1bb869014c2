import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { DiagnosisRequests } from './diagnosis-requests.ts';
import { encodeStack } from './stack-bytes.ts';

test('either id of a job that a retry has stored twice has the stacks of both copies, newest first', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const logs = [new OriginLog('a'), new OriginLog('b', startHlc + 10_000n)];
  await log.commit(logs.map((origin) => origin.segment([{ topic: 'jobs', idempotencyKey: 'order-1' }])));
  const [first, second] = logs.map(({ id }) => log.views.entry(id, 0).id);
  // The second copy ran once before the first copy arrived.
  for (const [i, key] of [second, first, first].entries()) {
    const stack = { group: 'jobs', token: { epoch: 1, counter: i }, attempt: 1, worker: 'w', stack: `stack ${i}` };
    const writer = new OriginLog(`owner ${i}`, startHlc + BigInt(i + 1) * 1_000_000n);
    await log.commit([writer.segment([{ topic: resultsTopic, key, body: encodeStack({ ...stack, reason: 'no' }) }])]);
  }
  const requests = new DiagnosisRequests({
    store: log.flushed,
    views: log.views,
    driver: { queues: { state: () => undefined } },
    owner: { requireOwnership: async () => undefined },
  });
  const stacksOf = async (id, isVisible) =>
    (await requests.failedAttempts('jobs', id, () => isVisible)).map(({ stack }) => stack);
  assert.deepEqual(await stacksOf(first, true), ['stack 2', 'stack 1', 'stack 0']);
  assert.deepEqual(await stacksOf(second, true), ['stack 2', 'stack 1', 'stack 0']);
  assert.deepEqual(await stacksOf(second, false), []);
});
