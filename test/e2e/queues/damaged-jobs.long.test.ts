import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { pauseProcess } from '../../fixtures/pause-process.ts';
import { until } from '../../fixtures/until.ts';
import { flipBitIn } from '../damage/stored-text.ts';
import { startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'worker', scopes } };

test('damaged jobs wait for their repair, and keep their time, group, key and attempts', async () => {
  await using resources = new AsyncDisposableStack();
  const environment = { GRAPEVINE_NODE__QUEUES__VOTERS: '["node-1"]' };
  const { dataDir, nodes, client } = await startQueueNodes(resources, { environment }, [1, 2]);
  const publish = (...messages) =>
    client.publish(caller, { messages: messages.map((message) => ({ topic: 'jobs', ...message })), acks: 2 });
  const lease = async (waitMs) => (await client.call(caller, 'lease', { group: 'jobs', count: 10, waitMs })).jobs;
  const describe = (jobs) => jobs.map(({ message, attempt }) => [message.body, message.key, attempt]);
  const { results } = await publish(
    { body: 'damaged: next week', headers: { 'grapevine-delay-ms': '604800000' } },
    { body: 'damaged: for others', headers: { 'grapevine-group': 'others' } },
    { body: 'damaged: now', key: 'ada' },
  );
  await publish({ body: 'sound' });
  await pauseProcess(nodes[1].pid);
  resources.defer(() => void process.kill(nodes[1].pid, 'SIGCONT'));
  await flipBitIn(join(dataDir, 'node-1'), 'damaged: ');

  assert.deepEqual(describe(await until('a job comes', () => lease(20_000))), [['sound', null, 1]]);
  const { depth, unsettled } = await client.call(caller, 'inspectGroup', { group: 'jobs', limit: 10 });
  assert.deepEqual([depth, unsettled.map(({ why }) => why)], [4, ['damaged', 'damaged', 'damaged', 'in-flight']]);
  assert.partialDeepStrictEqual(
    unsettled,
    results.map(({ id }) => ({ id, topic: 'jobs', key: null })),
  );
  process.kill(nodes[1].pid, 'SIGCONT');
  const repaired = await until('the repaired job comes', async () => describe(await lease(20_000)).at(0));
  assert.deepEqual([repaired, ...describe(await lease(0))], [['damaged: now', 'ada', 1]]);
});

test('in an ordered group, no job overtakes a damaged one with its key', async () => {
  await using resources = new AsyncDisposableStack();
  const environment = { GRAPEVINE_NODE__QUEUES__VOTERS: '["node-1"]' };
  const { dataDir, nodes, client } = await startQueueNodes(resources, { environment }, [1, 2]);
  const lease = async (waitMs) => (await client.call(caller, 'lease', { group: 'jobs', count: 10, waitMs })).jobs;
  const bodies = (jobs) => jobs.map(({ message }) => message.body);
  for (const message of [{ body: 'damaged: first', key: 'ada' }, { body: 'second', key: 'ada' }, { body: 'no key' }]) {
    await client.publish(caller, { messages: [{ topic: 'jobs', ...message }], acks: 2 });
  }
  await client.call(caller, 'defineGroup', { group: 'jobs', isOrdered: true });
  await pauseProcess(nodes[1].pid);
  resources.defer(() => void process.kill(nodes[1].pid, 'SIGCONT'));
  await flipBitIn(join(dataDir, 'node-1'), 'damaged: ');

  assert.deepEqual(bodies(await lease(20_000)), ['no key']);
  const { unsettled } = await client.call(caller, 'inspectGroup', { group: 'jobs', limit: 10 });
  assert.equal(unsettled.find(({ key }) => key === 'ada').why, 'repair');
  process.kill(nodes[1].pid, 'SIGCONT');
  const first = await until('the repaired job comes', async () => (await lease(20_000)).at(0));
  await client.call(caller, 'settle', { group: 'jobs', settlements: [{ receipt: first.receipt, outcome: 'done' }] });
  assert.deepEqual(bodies([first, ...(await lease(20_000))]), ['damaged: first', 'second']);
});
