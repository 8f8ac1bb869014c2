/** The client library against a real cluster, while parts of the cluster are killed. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { runInNewContext } from 'node:vm';
import {
  type ConnectOptions,
  connect,
  type Grapevine,
  GrapevineError,
  type PageOptions,
  type RefusedMessage,
  type TokenSource,
} from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { connect as connectInNode } from '../../../../bin/package/client-for-node.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine as grapevineCommand } from '../../command.ts';
import { openStreams } from '../subscriptions/kill-serving-nodes.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir }), stopCluster);
});

function client(
  url = cluster.gateway,
  token: TokenSource = cluster.tokens.web,
  options: Partial<ConnectOptions> = {},
): Grapevine & Disposable {
  const grapevine = connect({ url, token, ...options });
  return Object.assign(grapevine, { [Symbol.dispose]: () => grapevine.close() });
}

test('values and text come back as they were published, in the next read', async () => {
  using grapevine = client();
  const { id, heldBy } = await grapevine.publish('sdk/orders', { crates: 4 }, { key: 'order-17', acks: 2 });
  await grapevine.publish('sdk/orders', 'plain text', { headers: { colour: 'red' } });
  assert.ok(heldBy >= 2, `${heldBy} nodes have it`);
  const { messages } = await grapevine.messages('sdk/orders', { last: 50 });
  assert.deepEqual(
    messages.map(({ body, key, headers }) => ({ body, key, headers })),
    [
      { body: { crates: 4 }, key: 'order-17', headers: {} },
      { body: 'plain text', key: undefined, headers: { colour: 'red' } },
    ],
  );
  assert.equal(messages[0]?.id, id);
  assert.ok(Date.now() - (messages[0]?.createdAt.getTime() ?? 0) < 600_000);
});

test('with requireAcks, too few copies are an error in every way to publish', async () => {
  const codes: (string | undefined)[] = [];
  const ways = [
    (one: Grapevine, options: object) => one.publish('sdk/copies', 1, options),
    (one: Grapevine, options: object) => one.publishAll([{ topic: 'sdk/copies', body: 2 }], options),
  ];
  const attempts = ways.map(async (publish) => {
    const abort = new AbortController();
    const onConnection = (error?: GrapevineError): void => {
      codes.push(error?.code);
      abort.abort();
    };
    using grapevine = client(undefined, undefined, { onConnection });
    await assert.rejects(publish(grapevine, { acks: 4, requireAcks: true, signal: abort.signal }));
  });
  await Promise.all(attempts);
  assert.deepEqual(codes, ['TOO_FEW_COPIES', 'TOO_FEW_COPIES']);
});

test('pages can be read in both directions', async () => {
  using grapevine = client();
  for (const body of [1, 2, 3, 4]) await grapevine.publish('sdk/pages', body, { key: `key-${body % 2}`, acks: 3 });
  const { startCursor = '', endCursor = '' } = await grapevine.messages('sdk/pages', { first: 2 });
  const pages: readonly (readonly [PageOptions, unknown])[] = [
    [{}, [1, 2, 3, 4]],
    [{ last: 2 }, [3, 4]],
    [{ first: 2, after: endCursor }, [3, 4]],
    [{ last: 1, before: endCursor }, [1]],
    [{ last: 1, before: startCursor }, []],
    [{ newestPerKey: true }, [3, 4]],
    [{ first: 101 }, 'INVALID_ARGUMENT'],
    [{ first: 1, last: 1 }, 'INVALID_ARGUMENT'],
    [{ after: 'x' }, 'INVALID_CURSOR'],
  ];
  for (const [options, expected] of pages) {
    const found = await grapevine.messages('sdk/pages', options).then(
      ({ messages }) => messages.map(({ body }) => body),
      ({ code }) => code,
    );
    assert.deepEqual(found, expected, JSON.stringify(options));
  }
});

test('a subscription brings every message once, however often a publish was retried while servers were killed', async () => {
  using grapevine = client();
  const { consistencyToken } = await grapevine.messages('sdk/live', { last: 1 });
  const seen: unknown[] = [];
  const stop = new AbortController();
  const reading = (async () => {
    for await (const { body } of grapevine.subscribe('sdk/live', { since: consistencyToken, signal: stop.signal })) {
      seen.push(body);
    }
  })();
  let sent = 0;
  const publishUntil = async (isOver: () => boolean): Promise<void> => {
    do await grapevine.publish('sdk/live', sent++, { acks: 2 });
    while (!isOver());
  };
  for (const victim of ['bff-web', 'bff-mobile', 'gateway']) {
    let isBack = false;
    const killing = cluster.killAndAwait(victim).finally(() => {
      isBack = true;
    });
    await publishUntil(() => isBack);
    await killing;
  }
  await cluster.killAndAwait('node-1');
  await publishUntil(() => true);
  await until('all messages have arrived', () => seen.length >= sent, 60_000);
  stop.abort();
  await reading;
  assert.deepEqual(
    seen.toSorted((a, b) => Number(a) - Number(b)),
    Array.from({ length: sent }, (_, i) => i),
  );
});

test('150 subscriptions share two connections, and one request finds out why they were lost', async () => {
  const requests: string[] = [];
  using resource = new DisposableStack();
  const grapevine = connect({
    url: cluster.gateway,
    token: cluster.tokens.web,
    fetch: (input, init) => {
      requests.push(String(init?.body));
      return fetch(input, init);
    },
  });
  resource.defer(() => grapevine.close());
  const { consistencyToken: since } = await grapevine.messages('sdk/many', { last: 1 });
  const subscriptions = Array.from({ length: 150 }, () => grapevine.subscribe('sdk/many', { since }));
  const next = () => Promise.all(subscriptions.map(async (messages) => (await messages.next()).value?.body));
  const first = next();
  await grapevine.publish('sdk/many', 'hello');
  assert.deepEqual(new Set(await first), new Set(['hello']));
  const second = next();
  await cluster.killAndAwait('bff-web');
  await grapevine.publish('sdk/many', 'hello again');
  assert.deepEqual(new Set(await second), new Set(['hello again']));
  const checks = requests.filter((body) => body.includes('__typename')).length;
  assert.ok(checks > 0 && checks < 50, `${checks} requests`);
});

test('an error that no retry can solve is thrown with its code', async () => {
  using grapevine = client();
  const hasCode = (code: string) => (error: unknown) => error instanceof GrapevineError && error.code === code;
  await assert.rejects(grapevine.publish('not a topic', 'x'), hasCode('INVALID_TOPIC'));
  await assert.rejects(grapevine.publish('not a topic', 'x'), { message: /^message: topic: / });
  await assert.rejects(grapevine.subscribe('not a topic').next(), hasCode('INVALID_TOPIC'));
  using stranger = client(cluster.gateway, 'not-a-token');
  await assert.rejects(stranger.messages('sdk/orders'), hasCode('UNAUTHENTICATED'));
  await assert.rejects(stranger.subscribe('sdk/orders', { since: 'x' }).next(), hasCode('UNAUTHENTICATED'));
});

test('a token that only allows writing publishes, and reads nothing', async () => {
  const { stdout } = await grapevineCommand('token', '--scope', 'messages:write:sdk/*', '--data-dir', cluster.dataDir);
  using writer = client(undefined, stdout.trim());
  using reader = client();
  await writer.publish('sdk/inbox', 'hello');
  const { consistencyToken: since } = await reader.messages('sdk/inbox');
  const refused = [
    writer.messages('sdk/inbox'),
    writer.state('sdk/inbox'),
    writer.topics(),
    writer.subscribe('sdk/inbox', { since }).next(),
    writer.erasures('sdk/inbox', { since }).next(),
    writer.publish('other', 'hello'),
  ];
  await Promise.all(refused.map((call) => assert.rejects(call, { code: 'FORBIDDEN' })));
});

/** As in Node 20, through the package's entry for Node. */
function clientWithoutWebSocket(url = cluster.gateway, token: TokenSource = cluster.tokens.web, options = {}) {
  const { WebSocket } = globalThis;
  try {
    Reflect.deleteProperty(globalThis, 'WebSocket');
    const grapevine = connectInNode({ url, token, ...options });
    return Object.assign(grapevine, { [Symbol.dispose]: () => grapevine.close() });
  } finally {
    globalThis.WebSocket = WebSocket;
  }
}

test('without a WebSocket, a refused subscription says why, and one that can succeed later waits', async () => {
  using grapevine = clientWithoutWebSocket();
  await assert.rejects(grapevine.subscribe('sdk/old', { since: 'x' }).next(), { code: 'INVALID_CURSOR' });
  using stranger = clientWithoutWebSocket(cluster.gateway, 'not-a-token');
  const { consistencyToken: since } = await grapevine.messages('sdk/old');
  await assert.rejects(stranger.subscribe('sdk/old', { since }).next(), { code: 'UNAUTHENTICATED' });

  let issued = 0;
  const tokens = () => (issued++ === 0 ? 'expired' : cluster.tokens.web);
  using renewing = clientWithoutWebSocket(cluster.gateway, tokens);
  const messages = renewing.subscribe('sdk/old', { since });
  await grapevine.publish('sdk/old', 1);
  assert.equal((await messages.next()).value?.body, 1);
  const restarted = cluster.killAndAwait('bff-web');
  await grapevine.publish('sdk/old', 2);
  assert.equal((await messages.next()).value?.body, 2);
  await restarted;

  const troubles: unknown[] = [];
  using offline = clientWithoutWebSocket(`http://127.0.0.1:${await lastingPort()}`, undefined, {
    onConnection: (error) => troubles.push(error?.code),
  });
  const waiting = offline.subscribe('sdk/old', { since });
  const next = waiting.next();
  await until('the connection is reported as lost', () => troubles.includes('CONNECTION_FAILED'));
  await waiting.return();
  assert.deepEqual(await next, { done: true, value: undefined });
});

test('a subscription starts with its call, and ends while it waits', async () => {
  using grapevine = client();
  await grapevine.publish('sdk/start', 'before');
  const messages = grapevine.subscribe('sdk/start');
  await grapevine.publish('sdk/start', 'after');
  assert.equal((await messages.next()).value?.body, 'after');
  const waiting = messages.next();
  await messages.return();
  assert.deepEqual(await waiting, { done: true, value: undefined });
  const stop = new AbortController();
  const aborted = grapevine.subscribe('sdk/start', { signal: stop.signal }).next();
  stop.abort();
  assert.deepEqual(await aborted, { done: true, value: undefined });
});

test('a reader that pauses gets everything once and in order, and holds no stream meanwhile', async () => {
  using grapevine = client();
  const bodies = Array.from({ length: 2_500 }, (_, i) => i);
  const messages = grapevine.subscribe('sdk/slow');
  const outbox = grapevine.outbox({ storage: memoryStorage() });
  await Promise.all(bodies.map((body) => outbox.publish('sdk/slow', body)));
  const read = [(await messages.next()).value?.body];
  await outbox.flushed();
  await until('the subscription has paused', async () => (await openStreams(cluster)) === 0);
  for await (const { body } of messages) if (read.push(body) === bodies.length) break;
  // Each request of the outbox reaches one node, which keeps its order.
  const requests = Map.groupBy(read, (body) => Math.floor(Number(body) / 100));
  for (const inRequest of requests.values())
    assert.deepEqual(
      inRequest,
      inRequest.toSorted((a, b) => Number(a) - Number(b)),
    );
  assert.deepEqual(new Set(read).size, bodies.length);
});

test('the token function is called once for all calls, and again when its token has expired', async () => {
  let issued = 0;
  let isFailing = true;
  using grapevine = client(cluster.gateway, async () => {
    isFailing = !isFailing;
    if (isFailing) throw new TypeError('the network is down');
    return `${issued++ === 0 ? 'expired' : cluster.tokens.web}`;
  });
  await Promise.all([1, 2, 3].map((n) => grapevine.publish('sdk/token', n)));
  const { messages } = await grapevine.messages('sdk/token');
  assert.deepEqual(messages.map(({ body }) => body).sort(), [1, 2, 3]);
  assert.equal(issued, 2);
});

test('an outbox survives a restart, sends in order, and reports what is refused', async () => {
  const storage = memoryStorage();
  const refused: RefusedMessage[] = [];
  const options = { storage, onRefused: (message: RefusedMessage) => void refused.push(message) };
  {
    using offline = client(`http://127.0.0.1:${await lastingPort()}`);
    const outbox = offline.outbox(options);
    await Promise.all([1, 2, 3].map((n) => outbox.publish('sdk/outbox', n)));
    await outbox.publish('not a topic', 'x');
    assert.equal(await outbox.size(), 4);
  }
  using online = client();
  await online.outbox(options).flushed();
  assert.deepEqual(
    refused.map(({ body, error }) => [body, error.code]),
    [['x', 'INVALID_TOPIC']],
  );
  const { messages } = await online.messages('sdk/outbox');
  assert.deepEqual(
    messages.map(({ body }) => body),
    [1, 2, 3],
  );
});

test('everything works with the few globals that React Native has', async () => {
  await using directory = await temporaryFolder();
  const file = join(directory.path, 'client.js');
  const options = ['--format', 'iife', '--name', 'library', '--file', file];
  const bundler = join(root, 'node_modules/rolldown/bin/cli.mjs');
  await promisify(execFile)(process.execPath, [bundler, join(root, 'client/src/connect.ts'), ...options]);
  const platform = { AbortController, WebSocket, clearInterval, clearTimeout, fetch, setInterval, setTimeout };
  const library = runInNewContext(`${await readFile(file, 'utf8')}; library`, platform) as { connect: typeof connect };
  const grapevine = library.connect({ url: cluster.gateway, token: cluster.tokens.mobile });
  try {
    const stop = new AbortController();
    const messages = grapevine.subscribe('sdk/native', { signal: stop.signal });
    await grapevine.outbox({ storage: memoryStorage() }).publish('sdk/native', 'from a phone');
    assert.equal((await messages.next()).value?.body, 'from a phone');
    assert.equal((await grapevine.messages('sdk/native')).messages.length, 1);
    stop.abort();
    assert.equal((await messages.next()).done, true);
  } finally {
    grapevine.close();
  }
});

test('a state has the newest message of each key, and stays up to date while keys change and end', async () => {
  using grapevine = client();
  const publish = (key: string, body: unknown) => grapevine.publish('sdk/state', body, { key });
  // More than one page.
  await Promise.all(Array.from({ length: 120 }, (_, i) => publish(`order-${i}`, { crates: i })));
  await publish('order-7', { crates: 70 });
  await publish('order-8', '');
  const orders = await grapevine.state<{ crates: number }>('sdk/state');
  assert.deepEqual([orders.messages.size, orders.messages.get('order-7')?.body], [119, { crates: 70 }]);
  const changes = orders.changes();
  const next = async (): Promise<unknown> => {
    const { value } = await changes.next();
    return value === undefined ? undefined : [value.key, value.body, orders.messages.has(value.key ?? '')];
  };
  await publish('order-9', { crates: 90 });
  assert.deepEqual(await next(), ['order-9', { crates: 90 }, true]);
  await publish('order-9', '');
  assert.deepEqual(await next(), ['order-9', '', false]);
  await changes.return();
  await publish('order-9', { crates: 9 });
  for await (const { key } of orders.changes()) {
    assert.deepEqual([key, orders.messages.get('order-9')?.body], ['order-9', { crates: 9 }]);
    break;
  }
});
