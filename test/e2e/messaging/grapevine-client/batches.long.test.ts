/** Calls of the client library that share requests, against a real cluster. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine as grapevineCommand } from '../../command.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
});

/** A client, and the last segments of the paths that it has called. */
function client(token: string) {
  const calls: string[] = [];
  const counting: typeof fetch = (url, init) => {
    calls.push(String(url).replace(/^.*\//, ''));
    return fetch(url, init);
  };
  const grapevine = resources.adopt(connect({ url: cluster.gateway, token, fetch: counting }), (one) => one.close());
  return { grapevine, count: (name: string) => calls.filter((call) => call === name).length };
}

test('a publish that fails affects no other one in its request', async () => {
  const scope = 'messages:read messages:write:shop/*';
  const { stdout, stderr } = await grapevineCommand('token', '--data-dir', cluster.dataDir, '--scope', scope);
  assert.notEqual(stdout, '', stderr);
  const { grapevine } = client(stdout.trim());
  const stop = new AbortController();
  const calls = [
    grapevine.publish('shop/orders', 'first', { idempotencyKey: 'once' }),
    grapevine.publish('bank/orders', 'forbidden'),
    grapevine.publish('shop/no such name', 'invalid'),
    grapevine.publish('shop/orders', 'half a character: \uD83D'),
    grapevine.publish('shop/orders', 'aborted', { signal: stop.signal }),
    grapevine.publish('shop/orders', '葡'.repeat(100_000)),
    grapevine.publish('shop/orders', 'repeated', { idempotencyKey: 'once' }),
    grapevine.publish('shop/orders', 'x'.repeat(3 * 1024 * 1024)),
    grapevine.publish('shop/orders', 'last'),
  ];
  stop.abort({ code: 'aborted' });
  const outcomes = (await Promise.allSettled(calls)).map(({ value, reason }) => value?.id ?? reason.code);
  const { messages } = await grapevine.messages('shop/orders');
  assert.deepEqual(
    messages.map(({ body }) => body),
    ['first', 'last'],
  );
  const [first, last] = messages.map(({ id }) => id);
  const refused = ['FORBIDDEN', 'INVALID_TOPIC', 'INVALID_ARGUMENT', 'aborted', 'PAYLOAD_TOO_LARGE'];
  assert.deepEqual(outcomes, [first, ...refused, first, 'PAYLOAD_TOO_LARGE', last]);
});

test('a thousand jobs take a few dozen requests, and arrive once and in order', async () => {
  const { grapevine, count } = client(cluster.tokens.operator);
  const bodies = Array.from({ length: 1_000 }, (_, i) => i);
  await Promise.all(bodies.map((body) => grapevine.publish('invoices', body)));
  const stop = new AbortController();
  const handled: unknown[] = [];
  const handle = ({ body }): void => {
    if (handled.push(body) === bodies.length) stop.abort();
  };
  await grapevine.queue('invoices').work(handle, { concurrency: 100, signal: stop.signal });
  assert.deepEqual(handled, bodies);
  assert.equal((await grapevine.queue('invoices').inspect()).depth, 0);
  assert.equal(count('outbox'), 10);
  assert.ok(count('Lease') + count('Settle') < 50, `${count('Lease')} leases, ${count('Settle')} settlements`);
});
