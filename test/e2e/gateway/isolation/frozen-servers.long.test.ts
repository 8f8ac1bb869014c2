import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { pauseProcess } from '../../../fixtures/pause-process.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { nodeApis } from '../../node-api.ts';

/** Callers give up after this time, which is longer than the shortest freeze that servers notice. */
const timeoutMs = 2_500;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 1 }), stopCluster);
});

/** For each BFF: the path and the JSON that publish a message without an idempotency key. */
const publishes = {
  'bff-mobile': (topic, body) => [`/mobile/v1/topics/${topic}/messages`, { body }],
  'bff-web': (topic, body) => {
    const query = 'mutation ($input: PublishInput!) { publish(input: $input) { heldBy } }';
    return ['/web/graphql', { query, variables: { input: { topic, body } } }];
  },
  'bff-service': (topic, body) => ['/grapevine.v1.Messages/Publish', { message: { topic, body } }],
};

const headersOf = (id) => ({
  authorization: `Bearer ${cluster.tokens.operator}`,
  'content-type': 'application/json',
  'x-request-id': id,
});

/** Resolves with the status, or with undefined once the caller has given up and closed its connection. */
function postByHttp1([path, json], id, ms = timeoutMs) {
  const init = { method: 'POST', headers: headersOf(id), body: JSON.stringify(json), signal: AbortSignal.timeout(ms) };
  return fetch(cluster.gateway + path, init).then(
    async (response) => (await response.text()) && response.status,
    () => undefined,
  );
}

/** Resolves once the caller has given up, and reset its request. */
function abandonByHttp2(session, [path, json], id) {
  const headers = { ':method': 'POST', ':path': path, ...headersOf(id) };
  const stream = session.request(headers, { signal: AbortSignal.timeout(timeoutMs) }).on('error', () => {});
  stream.end(JSON.stringify(json));
  return new Promise((resolve) => stream.once('close', resolve));
}

async function openSession(t) {
  const session = connect(cluster.gateway);
  t.after(() => session.destroy());
  await once(session, 'remoteSettings');
  return session;
}

async function whileFrozen(names, act) {
  const pids = await Promise.all(names.map(async (name) => (await cluster.process(name)).pid));
  try {
    for (const pid of pids) await pauseProcess(pid);
    await act();
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT');
  }
}

async function publishEverywhere(topic, body) {
  for (const [name, publish] of Object.entries(publishes)) {
    await until(`${name} publishes`, async () => (await postByHttp1(publish(topic, body), body, 30_000)) < 300);
  }
}

const bodiesIn = async (topic) => new Set((await nodeApis(cluster)[0].topic(topic)).map(({ body }) => body));

test('a gateway that was frozen forwards no write whose caller has gone, by HTTP/1.1 or HTTP/2', async (t) => {
  const topic = 'gateway';
  const publish = publishes['bff-mobile'];
  await publishEverywhere(topic, 'before');
  const [staying, leaving] = [await openSession(t), await openSession(t)];
  await whileFrozen(['gateway'], async () => {
    const closing = { ':method': 'POST', ':path': publish(topic)[0], ...headersOf('closed') };
    leaving
      .request(closing)
      .on('error', () => {})
      .end(JSON.stringify({ body: 'closed HTTP/2' }));
    await Promise.all([
      postByHttp1(publish(topic, 'closed HTTP/1.1'), 'closed'),
      abandonByHttp2(staying, publish(topic, 'reset HTTP/2'), 'reset'),
    ]);
    leaving.destroy();
    await once(leaving, 'close');
  });
  await until('the closed request has ended', async () => (await cluster.logLinesWith(/"closed"/)).length > 0);
  await publishEverywhere(topic, 'after');
  assert.deepEqual(await bodiesIn(topic), new Set(['before', 'after']));
});

test('BFFs that were frozen forward no write that the gateway has given up', async (t) => {
  const topic = 'bffs';
  const names = Object.keys(publishes);
  await publishEverywhere(topic, 'before');
  const session = await openSession(t);
  await whileFrozen(names, async () => {
    await Promise.all(names.map((name) => abandonByHttp2(session, publishes[name](topic, name), `late-${name}`)));
    const ended = async () => (await cluster.logLinesWith(/"late-bff-/)).length === names.length;
    await until('the gateway has given up', ended);
  });
  await publishEverywhere(topic, 'after');
  assert.deepEqual(await bodiesIn(topic), new Set(['before', 'after']));
});
