import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { pauseProcess } from '../../../fixtures/pause-process.ts';
import { until } from '../../../fixtures/until.ts';
import { names, startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'worker', scopes } };

test('a busy worker settles its jobs at the next owner while the last one hangs', async () => {
  await using resources = new AsyncDisposableStack();
  const { nodes, client } = await startQueueNodes(resources);
  await client.publish(caller, { messages: ['a', 'b'].map((body) => ({ topic: 'jobs', body })), acks: 3 });
  const job = await until(
    'a job comes',
    async () => (await client.call(caller, 'lease', { group: 'jobs', waitMs: 20_000 })).jobs[0],
  );
  const { owner } = await client.call(caller, 'inspectGroup', { group: 'jobs', limit: 1 });
  const { pid } = nodes[names.indexOf(owner)];
  await pauseProcess(pid);
  resources.defer(() => void process.kill(pid, 'SIGCONT'));

  const settlements = [{ receipt: job.receipt, outcome: 'done' }];
  const { results, jobs } = await client.call(caller, 'work', { group: 'jobs', settlements });
  assert.deepEqual([results, jobs.map(({ message }) => message.body)], [['settled'], ['b']]);
});
