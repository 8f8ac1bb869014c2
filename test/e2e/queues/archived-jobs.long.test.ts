import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { NatsServer } from '../../fixtures/servers/nats-server.ts';
import { until } from '../../fixtures/until.ts';
import { startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'worker', scopes } };

test('while the archive is down, a new group gets its newer jobs, and later the archived ones as first attempts', async () => {
  await using resources = new AsyncDisposableStack();
  const nats = resources.use(await NatsServer.start());
  const environment = {
    GRAPEVINE_NODE__QUEUES__VOTERS: '["node-1"]',
    GRAPEVINE_ARCHIVE__SERVERS: JSON.stringify([nats.address]),
    GRAPEVINE_ARCHIVE__REMOVE_AFTER_SECONDS: '1',
  };
  const { nodes, client } = await startQueueNodes(resources, { environment }, [1]);
  const [{ api }] = nodes;
  const publish = (topic, count, body) => api.publish({ messages: Array(count).fill({ topic, body }) });
  const next = (what) =>
    until(
      what,
      async () => (await client.call(caller, 'lease', { group: 'jobs', count: 1, waitMs: 1_000 })).jobs[0],
      60_000,
    );
  await publish('jobs', 10, 'old'.repeat(100));
  for (let i = 0; i < 7; i++) await publish('other', 100, 'other'.repeat(100));
  await until('bodies were removed', async () =>
    [...(await api.metrics())].some(
      ([name, value]) => name.startsWith('grapevine_archive_removed_bytes_total') && value > 0,
    ),
  );
  await publish('jobs', 1, 'new');
  await nats.kill();
  assert.equal((await next('the newer job comes')).message.body, 'new');
  await nats.restart();
  const { message, attempt } = await next('an archived job comes');
  assert.deepEqual([message.body, attempt], ['old'.repeat(100), 1]);
});
