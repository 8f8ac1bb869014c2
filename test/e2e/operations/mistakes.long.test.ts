/** One node's mistake, as an operator sees it: it is named, and costs no message. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { root } from '../../../tools/runner/test-files.ts';
import { readIdentityKey } from '../../fixtures/key-files.ts';
import { shiftedClock } from '../../fixtures/shifted-clock.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { tokenOf } from '../auth/revocation/credentials.ts';
import { grapevine } from '../command.ts';
import { NodeApi } from '../node-api.ts';
import { startBrowser } from './console/browser.ts';
import { ConsolePage } from './console/console-page.ts';
import { MixedCluster } from './previous-release/mixed-cluster.ts';

const deadlineMs = 120_000;
const monthSeconds = 30 * 86_400;
const yearMs = 365 * 86_400_000;
const invoices = Array.from({ length: 50 }, (_, i) => ({ topic: 'invoices', body: `invoice ${i}` }));

/** Enough topics that each node owns some. */
const books = Array.from({ length: 12 }, (_, i) => `invoices-${i}`);

const rulesWith = (invoiceSeconds) => ({
  GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '1',
  GRAPEVINE_NODE__RETENTION: JSON.stringify([
    { topics: 'metrics', maxAgeSeconds: 1 },
    { topics: 'invoices*', maxAgeSeconds: invoiceSeconds },
  ]),
});
const rules = rulesWith(monthSeconds);

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let cluster: MixedCluster;
let token: string;

before(async () => {
  ({ path: dataDir } = resources.use(await temporaryFolder()));
  cluster = resources.use(await MixedCluster.create(dataDir));
  await runAll(rules);
  await Promise.all(['bff-web', 'bff-mobile', 'bff-service'].map((name) => cluster.run(name, root)));
  await cluster.run('gateway', root);
  token = await tokenOf(dataDir, 'operator', {
    scope: 'cluster:read cluster:admin messages:read messages:write queues:work',
  });
  const { acknowledged } = await cluster.nodes[1].publish({ messages: invoices, acks: 3, timeoutMs: 20_000 });
  assert.ok(acknowledged);
});

const runAll = (variables) => Promise.all(cluster.nodes.map(({ name }) => cluster.run(name, root, variables)));

const run = (...args) => grapevine(...args, '--url', cluster.gateway, '--token', token);

/** Returns the first result of `status` that matches all patterns. On a busy machine, a node may respond too late. */
const untilStatus = (...patterns) =>
  until(
    'status matches',
    async () => {
      const result = await run('status');
      for (const pattern of patterns) assert.match(result.stdout + result.stderr, pattern);
      return result;
    },
    deadlineMs,
  );

/** Waits until `status` prints nothing below its table. */
const untilNoWarning = (count) =>
  untilStatus(new RegExp(`^equal: all ${count} replicas agree\n\nnode .*\n(node-\\d  alive .*\n){${count}}$`));

const untilInvoices = (node, count) =>
  until(`${node.name} has ${count} invoices`, async () => (await node.topic('invoices')).length === count, deadlineMs);

/** A message responds with 410 once it has expired, and with 404 once it is pruned. */
const untilResponse = (node, id, status) =>
  until(
    `${node.name} responds with ${status}`,
    async () => (await node.raw(`/v1/messages/${id}`)).status === status,
    deadlineMs,
  );

async function publishMetric(node) {
  return (await node.publish({ messages: [{ topic: 'metrics', body: 'cpu 3' }] })).results[0].id;
}

test('a mistyped rule is named, erases nothing, and costs an emptied node nothing', async () => {
  const [first, , third] = cluster.nodes;
  await cluster.run('node-1', root, rulesWith(1));
  const { ending } = await untilStatus(
    /^equal: all 3 replicas have the same root, but node-1 has other rules/,
    /\nnode-1 has other rules for retention or pruning than node-2 and node-3, so/,
    /\nnode-1 is not eligible to decide, so other voters take its .*erases nothing by rule.* in retention/,
  );
  assert.equal(ending, 0);
  {
    await using browser = await startBrowser();
    const screen = await ConsolePage.open(browser, cluster, token);
    await screen.untilVerdict('differing', 'node-1 has other rules');
    await screen.page
      .locator('.problems')
      .getByText('node-1 has other rules for retention or pruning than node-2 and node-3')
      .waitFor();
    await screen.pictures('differences');
    assert.deepEqual(screen.complaints, []);
  }

  await cluster.stop('node-3');
  await rm(join(dataDir, 'node-3'), { recursive: true });
  await cluster.run('node-3', root, rules);
  await untilInvoices(third, invoices.length);
  assert.equal((await first.topic('invoices')).length, invoices.length);

  await cluster.run('node-1', root, rules);
  await untilNoWarning(3);
  for (const node of cluster.nodes) {
    assert.deepEqual(
      (await node.topic('invoices')).map(({ body }) => body),
      invoices.map(({ body }) => body),
    );
  }
});

test('a node whose clock is a year ahead keeps its messages, accepts none, and its clock is named', async () => {
  const [, second, { name, url }] = cluster.nodes;
  // With voters, its retention would pause and prove nothing about the clock, because they refuse its calls.
  const withoutVoters = { ...rules, GRAPEVINE_NODE__QUEUES__VOTERS: '[]' };
  await runAll(withoutVoters);
  await cluster.launch(name, root, { ...withoutVoters, ...shiftedClock(yearMs) });
  const key = readIdentityKey(join(dataDir, 'secrets/cluster.key'), 'node-identity');
  const clock = { ...systemClock, wallMs: () => Date.now() + yearMs };
  const ahead = new NodeApi(name, url, new IdentitySigner(key, 'node', clock));
  const isRefusing = async () => /clock of this node is 365 days ahead/.test((await ahead.raw('/readyz')).text);
  await until(`${name} says why it is not ready`, isRefusing, deadlineMs);
  await assert.rejects(publishMetric(ahead), /365 days ahead/);
  // This shows that its retention runs.
  await untilResponse(ahead, await publishMetric(second), 410);
  assert.equal((await ahead.topic('invoices')).length, invoices.length);

  const { ending, stdout } = await untilStatus(
    /^unreachable: node-3 has a clock /,
    /\nnode-3 has a clock that is 365 days ahead of the other nodes.*pruning/,
  );
  assert.equal(ending, 2);
  assert.doesNotMatch(stdout, /node-3 (does|did) not respond/);

  await runAll(rules);
  await untilNoWarning(3);
});

test('a node with a mistyped rule gives away no taken name, and skips no job', async (t) => {
  const client = connect({ url: cluster.gateway, token });
  t.after(() => client.close());
  const claim = (topic, name) => client.publishIf(topic, name, { key: 'owner', newest: null });
  await Promise.all(books.map((topic) => claim(topic, 'Ada')));
  await cluster.run('node-1', root, rulesWith(1));
  await untilStatus(/\nnode-1 is not eligible to decide/);

  await Promise.all(books.map((topic) => assert.rejects(claim(topic, 'Bob'), { code: 'KEY_CHANGED' })));
  await client.publishAll(books.map((topic) => ({ topic, body: 'later' })));
  const done = new Set();
  const stop = new AbortController();
  const work = (topic) => client.queue(topic).work(({ id }) => void done.add(id), { signal: stop.signal });
  const workers = books.map(work);
  await until('all jobs have run', () => done.size === 2 * books.length, deadlineMs);
  stop.abort();
  await Promise.all(workers);

  await cluster.run('node-1', root, rules);
  await untilNoWarning(3);
});

test('a node that was lost before the others restarted can be forgotten, and pruning goes on', async () => {
  const [first] = cluster.nodes;
  await cluster.kill('node-3');
  const others = ['node-1', 'node-2'];
  await Promise.all(others.map((name) => cluster.stop(name)));
  await Promise.all(others.map((name) => cluster.run(name, root, rules)));
  // A message stays unpruned if it shares its segment with a record of the queues, which voters write after a start.
  const ids = [];
  while (ids.length < 3) {
    ids.push(await publishMetric(first));
    await untilResponse(first, ids.at(-1), 410);
  }
  await untilStatus(/\nnode-3 does not respond, which holds up pruning at node-1, node-2\n/);

  const forgotten = await run('forget', 'node-3');
  assert.equal(forgotten.ending, 0, forgotten.stderr);
  // On a busy machine, a node may not confirm it in time.
  if (forgotten.stdout.includes('has not confirmed')) await run('forget', 'node-3');
  const isPruned = async (id) => (await first.raw(`/v1/messages/${id}`)).status === 404;
  await until('node-1 prunes', async () => (await Promise.all(ids.map(isPruned))).includes(true), deadlineMs);
  // Pruning is no longer held up, but the cluster lacks a voter.
  await untilStatus(
    /^equal: all 2 replicas agree, but the voter node-3 .*\n\nnode .*\n(node-\d {2}alive .*\n){2}\n(.*\n){3}$/,
    /\nthe voter node-3 is not in the cluster/,
  );
});
