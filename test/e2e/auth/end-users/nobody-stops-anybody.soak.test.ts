/** One caller uses each published operation as heavily as default limits allow, while another user keeps working. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { request as httpRequest } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { signToken } from '../../../../cli/src/tokens/sign-token.ts';
import { readTokenKey } from '../../../../cli/src/tokens/token-keys.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { NatsServer } from '../../../fixtures/servers/nats-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { type Operation, publishedOperations } from '../../messaging/ways/published-operations.ts';
import { scrape } from '../../metrics.ts';
import { nodeApis } from '../../node-api.ts';

/** Calls of one operation that are sent at once, and milliseconds after which those that wait for events are ended. */
const calls = 60;
const holdMs = 2_000;
/** The largest body, in the form that is largest as JSON. */
const body = '\u0001'.repeat(256 * 1024);
const topic = 'rooms/large';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let operations: ReadonlyMap<string, Operation>;
let id: string;
let start: string;

before(() => startWith({}));

/** Starts the cluster that the following tests use, with the largest messages in `topic`. */
async function startWith(settings) {
  const { path: directory } = resources.use(await temporaryFolder());
  const config = join(directory, 'grapevine.yaml');
  await writeFile(config, JSON.stringify(settings));
  cluster = resources.adopt(await startCluster({ dataDir: join(directory, 'data'), nodes: 1, config }), stopCluster);
  const sessionManager = resources.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  operations = await publishedOperations(
    cluster.gateway,
    createGrpcTransport({ baseUrl: cluster.gateway, sessionManager }),
  );
  const [node] = nodeApis(cluster);
  start = (await node.publish({ messages: [{ topic: 'rooms/first', body: 'hello' }] })).token;
  for (let i = 0; i < 100; i++) [{ id }] = (await node.publish({ messages: [{ topic, body }] })).results;
  await node.publish({
    messages: Array.from({ length: 200 }, () => ({ topic: 'rooms/first', body: 'fills a block' })),
  });
}

async function tokenOf(subject) {
  const key = await readTokenKey(join(cluster.dataDir, 'secrets'), 'EdDSA');
  const scopes = ['messages:read:rooms/*', 'messages:post:rooms/*'];
  const claims = { subject, scopes, ttlSeconds: 3_600, issuer: 'grapevine', audience: 'grapevine' };
  return signToken(claims, 'EdDSA', key, systemClock, systemRandom);
}

/** A publish and a read in each API. */
const usualCalls = [
  ['/web/graphql', { query: 'mutation { publish(input: { topic: "rooms/quiet", body: "hi" }) { heldBy } }' }],
  ['/web/graphql', { query: '{ messages(topic: "rooms/quiet", last: 5) { edges { node { body } } } }' }],
  ['/mobile/v1/topics/rooms%2Fquiet/messages', { body: 'hi' }],
  ['/mobile/v1/topics/rooms%2Fquiet/messages'],
  ['/grapevine.v1.Messages/Publish', { message: { topic: 'rooms/quiet', body: 'hi' } }],
  ['/grapevine.v1.Messages/List', { topic: 'rooms/quiet' }],
];

/**
 * Resolves with what went wrong, if anything. The user has an address of their own, as rates are also counted by
 * address.
 */
function usualCall(token, path, json) {
  const headers = { authorization: `Bearer ${token}`, ...(json && { 'content-type': 'application/json' }) };
  const options = { method: json ? 'POST' : 'GET', headers, localAddress: '127.0.0.2', agent: false };
  return new Promise((resolve, reject) => {
    httpRequest(cluster.gateway + path, options, resolve)
      .on('error', reject)
      .end(JSON.stringify(json));
  }).then(async (response) => {
    const said = await text(response);
    return response.statusCode < 300 && !said.includes('"errors"') ? undefined : `${path}: ${said.slice(0, 300)}`;
  }, String);
}

/** Runs each load while another user works, and checks that neither that user nor the processes suffer. */
async function expectNoHarm(loads) {
  const token = await tokenOf('ada');
  const problems = [];
  for (const [name, load] of loads) {
    let isDone = false;
    const keepWorking = async () => {
      do {
        const found = await Promise.all(usualCalls.map(([path, json]) => usualCall(token, path, json)));
        problems.push(...found.filter(Boolean).map((problem) => `during ${name}: ${problem}`));
        await delay(100);
      } while (!isDone);
    };
    const signal = AbortSignal.timeout(holdMs);
    setMaxListeners(0, signal);
    const sent = Promise.allSettled(Array.from({ length: calls }, () => load(signal)));
    await Promise.all([keepWorking(), sent.finally(() => (isDone = true))]);
    const metrics = String((await request(`${cluster.admin}/metrics`)).body);
    if (/^grapevine_gateway_breaker_open\S* (?!0$)/m.test(metrics)) problems.push(`after ${name}: a breaker is open`);
  }
  for (const { name, pid } of (await cluster.readFile()).processes) {
    const manifest = await readFile(
      join(root, `deploy/kubernetes/${name.replace(/^node-\d+$/, 'nodes')}.yaml`),
      'utf8',
    );
    const limitKib = Number(/limits: {memory: (\d+)Gi}/.exec(manifest)[1]) * 1024 * 1024;
    const peakKib = Number(/VmHWM:\s+(\d+)/.exec(await readFile(`/proc/${pid}/status`, 'utf8'))[1]);
    if (peakKib > limitKib) problems.push(`${name} took ${peakKib} KiB`);
  }
  assert.deepEqual(problems, []);
  assert.deepEqual(await cluster.fatalLogLines(), []);
}

/** `tokenFor` is called for each operation, so that none finds the quotas used up by an earlier one. */
function everyOperation(tokenFor) {
  const names = { topic, pattern: topic, group: topic, name: topic, node: 'node-1', from: '2030-01-01T00:00:00Z' };
  return Promise.all(
    [...operations].map(async ([name, operation]) => {
      const token = await tokenFor(name);
      const values = () => ({
        ...names,
        id,
        body,
        limit: 100,
        schema: {},
        session: randomUUID(),
        idempotencyKey: randomUUID(),
      });
      return [name, (signal) => operation(token, values(), signal)];
    }),
  );
}

test('an end user who reads the largest pages, deltas and events stops nobody', async () => {
  const bodies = Array.from({ length: 30 }, (_, i) => `b${i}: body`).join(' ');
  const pages = Array.from(
    { length: 15 },
    (_, i) => `p${i}: messages(topic: "${topic}", first: 100) { edges { node { body } } }`,
  );
  const events = `subscription { messageAdded(topic: "${topic}", since: "${start}") { message { a: body b: body c: body } } }`;
  const reads = {
    aliases: [
      '/web/graphql',
      { query: `{ messages(topic: "${topic}", first: 100) { edges { node { ${bodies} } } } }` },
    ],
    pages: ['/web/graphql', { query: `{ ${pages.join(' ')} }` }],
    'a REST page': [`/mobile/v1/topics/${encodeURIComponent(topic)}/messages?limit=100`],
    'a delta': [`/mobile/v1/sync?limit=100&since=${start}`],
    'a Connect page': ['/grapevine.v1.Messages/List', { topic, limit: 100 }],
    events: ['/web/graphql', { query: events }, { accept: 'text/event-stream' }],
  };
  const loads = Object.entries(reads).map(async ([name, [path, json, headers]]) => {
    const options = { token: await tokenOf(name.replaceAll(' ', '-')), json, headers };
    return [name, () => request(cluster.gateway + path, options)];
  });
  await expectNoHarm(await Promise.all(loads));
  for (const bff of ['bff-web', 'bff-mobile', 'bff-service']) {
    // The speed of the machine decides which of the two the reads reach first.
    const limit = /limit="endUsers.(responseBytesPer10Seconds|maxWaitingReads)"/;
    assert.match((await scrape(cluster)).get(bff), limit, bff);
  }
});

test('an end user stops nobody, by any operation', async () => {
  await expectNoHarm(await everyOperation(() => tokenOf(randomUUID())));
});

test('a caller without a token stops nobody, by any operation', async () => {
  await expectNoHarm(await everyOperation(() => ''));
});

test('while the archive, Redis and the sign-in provider are down, only the calls that need them fail', async () => {
  await cluster.stop();
  await using nats = await NatsServer.start();
  await using directory = await temporaryFolder();
  const secretFile = join(directory.path, 'secret');
  await writeFile(secretFile, '7'.repeat(64));
  const issuer = `http://127.0.0.1:${await lastingPort()}`;
  const signIn = { issuer, clientId: 'chat', clientSecretFile: secretFile, keyFile: secretFile };
  await startWith({
    archive: { servers: [nats.address], removeAfterSeconds: 1 },
    gateway: {
      rateLimit: { redis: { url: `redis://127.0.0.1:${await lastingPort()}` } },
      auth: { issuers: { id: { issuer, audience: 'chat' } }, signIn: { ...signIn, publicUrl: 'http://localhost' } },
    },
  });
  const [node] = nodeApis(cluster);
  const isRemoved = ([name, bytes]) => name.startsWith('grapevine_archive_removed_bytes') && bytes > 99 * body.length;
  await until(
    'the large messages are only in the archive',
    async () => [...(await node.metrics())].some(isRemoved),
    240_000,
  );
  await nats.kill();

  const readArchived = async () =>
    request(`${cluster.gateway}/mobile/v1/messages/${id}`, { token: await tokenOf('bob') });
  const login = () => request(`${cluster.gateway}/auth/login`);
  assert.equal((await readArchived()).body.code, 'ARCHIVE_UNAVAILABLE');
  assert.equal((await login()).body.code, 'PROVIDER_UNAVAILABLE');
  await expectNoHarm([...(await everyOperation(() => tokenOf(randomUUID()))), ['sign-in', login]]);
});
