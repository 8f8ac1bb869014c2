/** Patterns, lists and filters as users reach them: by the library and the command line, through the gateway. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { request } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { grapevine as command, spawnGrapevine } from '../command.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let operator: Grapevine;
const webhooks: string[] = [];
const eu = { headers: { region: 'eu' } };

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const receiver = createServer(async (request, response) => {
    webhooks.push(await text(request));
    response.end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => void receiver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/`;
  const shop = { url, topics: ['orders'], filter: eu, secrets: [`whsec_${'A'.repeat(32)}`] };
  const environment = {
    GRAPEVINE_WEBHOOKS__ENDPOINTS: JSON.stringify({ shop }),
    GRAPEVINE_WEBHOOKS__ALLOWED_ADDRESSES: '[127.0.0.1]',
  };
  cluster = resources.adopt(await startCluster({ dataDir, environment, single: true }), stopCluster);
  operator = clientWith(cluster.tokens.operator);
});

function clientWith(token: string): Grapevine {
  return resources.adopt(connect({ url: cluster.gateway, token }), (client) => client.close());
}

test('a subscriber gets the readable messages of its patterns that pass its filter, and resumes after them', async () => {
  const scopes = 'messages:write messages:read:rooms/open/* messages:read:hall';
  const { stdout } = await command('token', '--subject', 'ada', '--scope', scopes, '--data-dir', cluster.dataDir);
  const ada = clientWith(stdout.trim());
  const [topics, filter] = [['rooms/*', 'rooms/open/1', 'hall'], { author: 'ada' }];
  const live = ada.subscribe(topics, { filter });
  const erasures = ada.erasures(topics);
  await Promise.all([live.ready, erasures.ready]);
  await operator.publish('rooms/open/1', 'of another author');
  const closed = await ada.publish('rooms/closed', 'not readable');
  const { id } = await ada.publish('rooms/open/1', 'first');
  await operator.publish('hall', 'of another author');
  await ada.publish('hall', 'second');
  const { value: first } = await live.next();
  assert.deepEqual([first.body, (await live.next()).value.body], ['first', 'second']);
  const resumed = ada.subscribe(topics, { filter, since: first.consistencyToken });
  assert.equal((await resumed.next()).value.body, 'second');

  for (const erased of [closed.id, id]) await operator.erase(erased);
  assert.equal((await erasures.next()).value.id, id);
  await assert.rejects(ada.subscribe('rooms/*/1').next(), { code: 'INVALID_TOPIC' });
  await assert.rejects(ada.subscribe([]).next(), { code: 'INVALID_ARGUMENT' });
});

test('tail follows a pattern with a filter, and names the topics', async () => {
  const { consistencyToken: since } = await operator.messages('sensors/roof');
  await operator.publish('sensors/roof', 'skipped', { key: 'wind' });
  await operator.publish('sensors/cellar', 'cold', { key: 'heat' });
  const target = ['--data-dir', cluster.dataDir];
  const { child, ended } = spawnGrapevine(['tail', 'sensors/*', '--key', 'heat', `--since=${since}`, ...target]);
  resources.defer(() => void child.kill('SIGKILL'));
  const [line] = await once(child.stdout, 'data');
  assert.match(String(line), /^\S+ sensors\/cellar \S+ {2}cold\n$/);
  child.kill('SIGINT');
  await ended;
});

test('a group counts, delivers and repeats only messages that pass its filter', async () => {
  const queue = operator.queue('eu');
  await queue.define({ topics: ['invoices'], filter: eu, ordered: true, maxAttempts: 1 });
  for (const region of ['us', 'eu', 'us'])
    await operator.publish('invoices', region, { key: 'k', headers: { region } });
  const { depth, filter } = await queue.inspect();
  assert.deepEqual({ depth, filter }, { depth: 1, filter: eu });
  const query =
    '{ queueGroup(name: "eu") { filter { key headers } } unsettledMessages(group: "eu") { nodes { key } } }';
  const { body } = await request(`${cluster.gateway}/web/graphql`, { token: cluster.tokens.operator, json: { query } });
  assert.deepEqual(body.data, {
    queueGroup: { filter: { key: null, ...eu } },
    unsettledMessages: { nodes: [{ key: 'k' }] },
  });

  const jobs: unknown[] = [];
  const done = new AbortController();
  const failOnce = ({ body }) => assert.ok(jobs.push(body) > 1);
  const working = queue.work(failOnce, { signal: done.signal });
  await until('the job is a dead letter', async () => (await queue.inspect()).deadLetters === 1);
  await request(`${cluster.gateway}/mobile/v1/queues/eu/redrive`, { method: 'POST', token: cluster.tokens.operator });
  await until('its copy is delivered', () => jobs.length === 2);
  done.abort();
  await working;
  assert.deepEqual(jobs, ['eu', 'eu']);
  await assert.rejects(queue.define({ filter: { key: 'k' } }), { code: 'GROUP_IN_USE' });
});

test('a webhook endpoint gets only messages that pass its filter', async () => {
  const group = operator.queue('webhooks/shop');
  await until('the endpoint is known', async () => (await group.inspect()).topics.includes('orders'));
  for (const region of ['us', 'eu', 'us']) await operator.publish('orders', region, { headers: { region } });
  await until('nothing is left to send', async () => (await group.inspect()).depth === 0);
  assert.deepEqual(webhooks, ['eu']);
});
