import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fsck } from '@grapevine/cluster-node/integrity/fsck/fsck.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { until } from '../../../fixtures/until.ts';
import { startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'worker', scopes } };

test('the only voter has the same head after a kill, and does not repeat the job that it settled last', async () => {
  await using resources = new AsyncDisposableStack();
  const environment = { GRAPEVINE_NODE__SEEDS: '[]', GRAPEVINE_NODE__QUEUES__VOTERS: '["node-1"]' };
  const { family, nodes, client } = await startQueueNodes(resources, { environment }, [1]);
  let [node] = nodes;
  for (let round = 0; round < 2; round++) {
    await until('it accepts a job', () => client.publish(caller, { messages: [{ topic: 'jobs', body: `${round}` }] }));
    const { jobs } = await until('it delivers', () =>
      client.call(caller, 'lease', { group: 'jobs', count: 10, waitMs: 20_000 }),
    );
    assert.deepEqual(
      jobs.map(({ message }) => message.body),
      [`${round}`],
    );
    const settlements = jobs.map(({ receipt }) => ({ outcome: 'done', receipt }));
    assert.deepEqual((await client.call(caller, 'settle', { group: 'jobs', settlements })).results, ['settled']);
    const [head] = JSON.parse((await node.api.raw('/v1/heads')).text).heads;
    await node.end('SIGKILL');
    const { origins, problems } = await fsck(family.folder(1));
    assert.deepEqual(problems, []);
    assert.equal(origins[0].size, head.size, 'the last commit is on the disk, with its signature');
    // Without queues, it writes no claim after the start.
    node = await family.start(1, { GRAPEVINE_NODE__QUEUES__VOTERS: '[]' });
    assert.deepEqual(JSON.parse((await node.api.raw('/v1/heads')).text).heads, [head]);
    await node.end('SIGKILL');
    node = await family.start(1);
  }
  const { unsettled } = await until('it owns the group', () =>
    client.call(caller, 'inspectGroup', { group: 'jobs', limit: 10 }),
  );
  assert.deepEqual(unsettled, []);
});
