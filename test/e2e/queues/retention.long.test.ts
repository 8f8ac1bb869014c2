import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { until } from '../../fixtures/until.ts';
import { startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'worker', scopes } };

test('a node that has missed the definition of a group does not erase its jobs', async () => {
  await using resources = new AsyncDisposableStack();
  const { family, nodes, client } = await startQueueNodes(resources);
  const define = (group) =>
    until('it is defined', () => client.call(caller, 'defineGroup', { group }).then(() => true));
  const bodiesIn = async (node, topic) => (await node.api.topic(topic)).map(({ body }) => body);
  await define('earlier');
  const messages = ['jobs', 'news'].flatMap((topic) => ['old', 'new'].map((body) => ({ topic, key: 'k', body })));
  await nodes[0].api.publish({ messages, acks: 3 });
  await nodes[2].end('SIGTERM');
  await define('jobs');
  await Promise.all([nodes[0].end('SIGTERM'), nodes[1].end('SIGTERM')]);

  const rules = JSON.stringify([{ topics: '*', keep: 'newest-per-key', maxAgeSeconds: 1 }]);
  // Without other members, a node follows its own clock only after this time.
  const ownClock = { GRAPEVINE_NODE__GOSSIP__FORGET_AFTER_MS: '10000' };
  const alone = await family.start(3, { GRAPEVINE_NODE__RETENTION: rules, ...ownClock });
  const hasErased = async () => (await bodiesIn(alone, 'news')).length === 1;
  const isWaiting = async () => (await family.lastLogLines(3, 100)).some((line) => line.includes('retention failed'));
  await until('retention has run', async () => (await hasErased()) || (await isWaiting()));
  await family.start(1);
  await until('it erases what no group needs', hasErased);
  assert.deepEqual(await bodiesIn(alone, 'jobs'), ['old', 'new']);
});
