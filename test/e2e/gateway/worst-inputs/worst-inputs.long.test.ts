/**
 * Each API gets the worst inputs of one caller, while another caller keeps reading. All services share one thread, so a
 * stall in any shows.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { errorOf, type RequestOptions, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { documents, gatewayInputs, graphqlPath, type Input, nodeInputs, values } from './inputs.ts';

/**
 * Longest wait of the other caller, in milliseconds. Linear work takes a hundredth of it on an idle machine, quadratic
 * work several times as long.
 */
const promptMs = 10_000;
/** Longest error response, in characters. */
const maxErrorLength = 16_384;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
});

/** A read in each API. */
const reads = [
  { path: graphqlPath, json: { query: '{ messages(topic: "a") { consistencyToken } }' } },
  { path: '/mobile/v1/topics/a/messages' },
  { path: '/grapevine.v1.Messages/List', json: { topic: 'a' } },
];

async function readEverywhere(): Promise<void> {
  for (const { path, json } of reads) {
    const response = await request(cluster.gateway + path, {
      json,
      token: cluster.tokens.web,
      responseTimeoutMs: promptMs,
    });
    assert.deepEqual([path, response.status, errorOf(response)], [path, 200, undefined]);
  }
}

/** Runs `send` while the other caller reads, and lets it read once more afterwards. */
async function whileAnotherReads(send: () => Promise<void>): Promise<void> {
  let isDone = false;
  const keepReading = async (): Promise<void> => {
    for (; !isDone; await delay(100)) await readEverywhere();
    await readEverywhere();
  };
  await Promise.all([keepReading(), send().finally(() => (isDone = true))]);
}

async function expectRefusals(url: string, inputs: readonly Input[], options: () => RequestOptions): Promise<void> {
  const wrong: string[] = [];
  for (const { what, path, body } of inputs) {
    const { status, body: error } = await request(url + path, { ...options(), raw: body });
    const text = JSON.stringify(error);
    // GraphQL and the outbox report errors with status 200.
    const isRefused =
      status < 500 && /INVALID_|GRAPHQL_VALIDATION_FAILED|QUERY_TOO_COMPLEX|BAD_REQUEST|PAYLOAD_TOO_LARGE/.test(text);
    if (!isRefused || text.length > maxErrorLength) wrong.push(`${path}, ${what}: ${status} ${text.slice(0, 200)}`);
  }
  assert.deepEqual(wrong, []);
}

test('GraphQL, REST and Connect refuse the worst inputs with short errors', () => {
  const options = { token: cluster.tokens.operator };
  return whileAnotherReads(() => expectRefusals(cluster.gateway, gatewayInputs, () => options));
});

test('so does the API of a node', async () => {
  const key = readIdentityKey(join(cluster.dataDir, 'secrets/cluster.key'), 'node-identity');
  const signer = new IdentitySigner(key, 'node', systemClock);
  const options = () => ({ headers: { [identityHeader]: signer.sign({ subject: 'e2e', scopes }) } });
  await whileAnotherReads(() => expectRefusals(cluster.nodes[0].http, nodeInputs, options));
});

test('so does GraphQL over a WebSocket', () =>
  whileAnotherReads(async () => {
    const protocols = ['graphql-transport-ws', `bearer.${cluster.tokens.operator}`];
    const socket = new WebSocket(cluster.gateway.replace('http', 'ws') + graphqlPath, protocols);
    resources.defer(() => socket.close());
    const exchange = async (message: string): Promise<string> => {
      socket.send(message);
      return (await once(socket, 'message', { signal: AbortSignal.timeout(promptMs) }))[0].data;
    };
    await once(socket, 'open');
    await exchange('{"type":"connection_init"}');
    const query = 'subscription ($v: String!) { messageAdded(topic: $v) { consistencyToken } }';
    const payloads = [
      ...Object.values(values).map((value) => `{"query":"${query}","variables":{"v":[${value}]}}`),
      ...Object.values(documents).map((query) => JSON.stringify({ query })),
    ];
    for (const [id, payload] of payloads.entries()) {
      const response = await exchange(`{"type":"subscribe","id":"${id}","payload":${payload}}`);
      assert.match(response, /GRAPHQL_VALIDATION_FAILED|QUERY_TOO_COMPLEX/);
      assert.ok(response.length <= maxErrorLength, `${response.length} characters`);
    }
  }));

/** Opens a POST by HTTP/2 on a connection of its own. */
function post(path: string, type: string) {
  const session = connect(cluster.gateway).on('error', () => {});
  resources.defer(() => session.destroy());
  const headers = { 'content-type': type, authorization: `Bearer ${cluster.tokens.operator}` };
  return session
    .request({ ':method': 'POST', ':path': path, ...headers })
    .on('error', () => {})
    .resume();
}

test('so does gRPC', () =>
  whileAnotherReads(async () => {
    const inputs = [
      { what: 'empty settlements', path: 'Queues/Settle', field: [0x12, 0] },
      { what: 'empty receipts', path: 'Queues/Extend', field: [0x12, 0] },
      { what: 'unknown fields', path: 'Messages/Publish', field: [0x78, 0] },
      { what: 'nested groups', path: 'Messages/Publish', field: [0x7b] },
    ];
    for (const { what, path, field } of inputs) {
      const message = Buffer.concat([
        Buffer.from(path.startsWith('Queues') ? '\n\x01a' : ''),
        Buffer.alloc(900_000, Buffer.from(field)),
      ]);
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(message.length, 1);
      const stream = post(`/grapevine.v1.${path}`, 'application/grpc').end(Buffer.concat([prefix, message]));
      const [trailers] = await once(stream, 'trailers');
      assert.equal(trailers['grpc-status'], '3', what);
      assert.ok(JSON.stringify(trailers).length <= maxErrorLength, what);
    }
  }));

test('oversized, slow and cancelled bodies affect only their sender', () =>
  whileAnotherReads(async () => {
    /** More than the failures after which a breaker opens. */
    const count = 25;
    const oversized = Buffer.alloc(2_200_000, ' ');
    for (const path of [graphqlPath, '/mobile/v1/outbox', '/grapevine.v1.Messages/Publish']) {
      for (let i = 0; i < count; i++) {
        const [headers] = await once(post(path, 'application/json').end(oversized), 'response');
        assert.equal(headers[':status'], 413, path);
      }
      const slow = Array.from({ length: count }, () => post(path, 'application/json'));
      await Promise.all(slow.map((stream) => new Promise((resolve) => stream.write('{"a":', resolve))));
      await readEverywhere();
      for (const stream of slow) stream.close(constants.NGHTTP2_CANCEL);
      await readEverywhere();
    }
  }));
