import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { until } from '../../fixtures/until.ts';
import { startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'shop', scopes } };
const group = 'jobs';

test('a job that a retry has stored twice runs as its first copy, and the id of the second one follows it', async () => {
  await using resources = new AsyncDisposableStack();
  const { family, nodes, client } = await startQueueNodes(resources);
  const publish = async () => {
    const messages = [{ topic: group, body: 'pay', idempotencyKey: 'order-1' }];
    return (await until('a node accepts the job', () => client.publish(caller, { messages }))).results[0].id;
  };
  await until('the group is defined', () => client.call(caller, 'defineGroup', { group }));
  await Promise.all(nodes.slice(1).map((node) => node.end('SIGKILL')));
  const first = await publish();
  await nodes[0].end('SIGKILL');
  const others = await Promise.all([family.start(2), family.start(3)]);
  const second = await publish();
  assert.notEqual(second, first);

  for (const node of [await family.start(1), ...others]) {
    await until(`${node.api.name} has the first copy`, async () => (await node.api.messages([first]))[0] !== null);
  }
  const jobs = await until(
    'the job is delivered',
    async () => {
      const leased = await client.call(caller, 'lease', { group, count: 10, waitMs: 5_000 });
      return leased.jobs.length > 0 && leased.jobs;
    },
    120_000,
  );
  assert.deepEqual(
    jobs.map(({ message }) => message.id),
    [first],
  );
  const settlements = [{ outcome: 'done', receipt: jobs[0].receipt }];
  await until('it is settled', () => client.call(caller, 'settle', { group, settlements }));
  const status = await until('its state is known', () => client.call(caller, 'readJobs', { group, ids: [second] }));
  assert.equal(status.jobs[0].state, 'done');
  const { depth } = await until('the group is known', () => client.call(caller, 'inspectGroup', { group, limit: 1 }));
  assert.equal(depth, 0);
});
