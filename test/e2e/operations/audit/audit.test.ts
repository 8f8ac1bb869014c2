/**
 * What an auditor can do by each API, `grapevine audit` across erasure and retention, and the example of a pipeline.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { createClient, type Transport } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { Audit } from '@grapevine/bff-service/generated/grapevine/v1/audit_pb.ts';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { auditLogs } from '@grapevine/shared/audit/audit-logs.ts';
import { verifyConsistencyProof } from '@grapevine/shared/verifier/verify-consistency.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { runCommand } from '../../../../cli/src/commands/command.fixture.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { publishedOperations } from '../../messaging/ways/published-operations.ts';
import { type NodeApi, nodeApis, untilRootsEqual } from '../../node-api.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let nodes: NodeApi[];
let grpc: Transport;
let token: string;
let auditor: Grapevine['audit'];

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = { GRAPEVINE_NODE__RETENTION: '[{topics: brief, maxAgeSeconds: 1}]' };
  cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 2, environment }), stopCluster);
  nodes = nodeApis(cluster);
  const sessionManager = resources.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  grpc = createGrpcTransport({ baseUrl: cluster.gateway, sessionManager });
  token = await tokenOf(dataDir, 'auditor', { scope: 'cluster:audit' });
  auditor = resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close()).audit;
  await publishEverywhere('first');
});

/** Returns the ids. */
async function publishEverywhere(topic: string) {
  const published = await Promise.all(nodes.map((node) => node.publish({ messages: [{ topic, body: 'text' }] })));
  await untilRootsEqual(nodes);
  return published.map(({ results }) => results[0].id);
}

const rest = (path: string) => request(`${cluster.gateway}/mobile/v1/audit/nodes${path}`, { token });
const audit = (state: string) => runCommand(['audit', '--url', cluster.gateway, '--token', token, '--state', state]);

test('the library, GraphQL and gRPC return the same heads, proofs and checkpoints', async () => {
  const [{ name: node, origin }] = await auditor.nodes();
  const headOf = async () => (await auditor.heads(node)).items.find((head) => head.origin === origin);
  const older = await headOf();
  await publishEverywhere('second');
  const newer = await headOf();
  const [from, to] = [older.size, newer.size];
  const proof = await auditor.proof(node, origin, from, to);
  assert.ok(from < to && verifyConsistencyProof({ older, newer, ...proof }).valid);
  assert.equal(proof.root, older.root);
  const checkpoint = await auditor.checkpoint(node, origin);
  const text = `grapevine/${origin}\n${to}\n${Uint8Array.fromHex(newer.root).toBase64()}\n`;
  assert.ok(checkpoint.note.startsWith(`${text}\n— grapevine/${origin} `), checkpoint.note);
  const signedHeads = await auditor.heads(node);

  const log = `node: "${node}", origin: "${origin}"`;
  const query = `{ auditNodes { name } signedHeads(node: "${node}") { items { origin size root hlc publicKey signature } next }
    proof: consistencyProof(${log}, from: ${from}, to: ${to}) { root path } checkpoint(${log}) { note verifierKey } }`;
  const { body } = await request(`${cluster.gateway}/web/graphql`, { token, json: { query } });
  const auditNodes = [{ name: 'node-1' }, { name: 'node-2' }];
  assert.deepEqual(body, { data: { auditNodes, signedHeads, proof, checkpoint } });

  const client = createClient(Audit, grpc);
  const options = { headers: { authorization: `Bearer ${token}` } };
  const plain = ({ $typeName, ...fields }) => fields;
  assert.equal((await client.listNodes({}, options)).nodes[0].origin, origin);
  const { heads } = await client.listHeads({ node }, options);
  assert.deepEqual(
    heads.map((head) => ({ ...plain(head), size: Number(head.size) })),
    signedHeads.items,
  );
  assert.deepEqual(
    plain(await client.getConsistencyProof({ node, origin, fromSize: BigInt(from), toSize: BigInt(to) }, options)),
    proof,
  );
  assert.deepEqual(plain(await client.getCheckpoint({ node, origin }, options)), checkpoint);
});

test('heads come in pages', async () => {
  const { items } = await auditor.heads('node-1');
  const { body: first } = await rest('/node-1/heads?limit=1');
  assert.deepEqual(first, { items: [items[0]], next: items[0].origin });
  assert.deepEqual(await auditor.heads('node-1', first.next), { items: [items[1]], next: null });
});

test('invalid requests get clear errors', async () => {
  const [{ origin }] = await auditor.nodes();
  const expected = {
    '/node-9/heads': 'NOT_FOUND',
    '/Node/heads': 'INVALID_ARGUMENT',
    '/node-1/heads?limit=101': 'INVALID_ARGUMENT',
    '/node-1/logs/nonsense/checkpoint': 'INVALID_ARGUMENT',
    [`/node-1/logs/${'0'.repeat(32)}/checkpoint`]: 'NOT_FOUND',
    [`/node-1/logs/${origin}/proof?from=2&to=1`]: 'INVALID_ARGUMENT',
    [`/node-1/logs/${origin}/proof?from=1&to=${2 ** 48 - 1}`]: 'NOT_FOUND',
  };
  for (const [path, code] of Object.entries(expected)) assert.equal(errorOf(await rest(path))?.code, code, path);
});

test('the scope cluster:audit allows no other operation', async () => {
  const names = { topic: 'first', pattern: 'first', group: 'first', name: 'first', node: 'node-1', session: 'tab' };
  const values = {
    ...names,
    id: 'f'.repeat(64),
    schema: {},
    from: '2030-01-01T00:00:00Z',
    body: '"text"',
    idempotencyKey: 'k',
  };
  for (const [name, call] of await publishedOperations(cluster.gateway, grpc)) {
    if (!/audit|statement|heads|consistencyProof|checkpoint/i.test(name))
      assert.equal(await call(token, values), 'FORBIDDEN', name);
  }
});

test('audits pass across erasure and retention', async () => {
  const state = join(cluster.dataDir, 'audits/state.json');
  const ids = [...(await publishEverywhere('brief')), ...(await publishEverywhere('erased'))];
  const first = await audit(state);
  assert.deepEqual([first.code, first.stderr], [0, '']);
  assert.match(first.stdout, /^passed: .*\nThis was the first audit/);
  const remembered = await readFile(state, 'utf8');

  await nodes[0].erase(ids.slice(2));
  for (const node of nodes)
    await until('all are erased', async () => (await node.messages(ids)).every((one) => one === null), 60_000);
  await untilRootsEqual(nodes);
  const second = await audit(state);
  assert.equal(second.code, 0);
  assert.match(second.stdout, /^passed: every log has only grown/);
  assert.notEqual(await readFile(state, 'utf8'), remembered);
});

test('audits find nothing but lag while both nodes write', async () => {
  let isWriting = true;
  const writers = nodes.map(async (node) => {
    while (isWriting) await node.publish({ messages: [{ topic: 'busy', body: 'text' }] });
  });
  const reports = [];
  try {
    while (reports.filter(({ verdict }) => verdict === 'passed').length < 3) {
      reports.push(await auditLogs(auditor, { state: reports.at(-1)?.state, nowMs: 0 }));
      assert.deepEqual(
        reports.at(-1).findings.filter(({ kind }) => kind !== 'behind'),
        [],
      );
      assert.ok(reports.length < 10, 'audits pass under load');
    }
  } finally {
    isWriting = false;
    await Promise.all(writers);
  }
});

test('cluster:read shows a statement, but not its heads', async () => {
  const reader = await tokenOf(cluster.dataDir, 'support', { scope: 'cluster:read cluster:inspect' });
  const codeOf = async (fields, nonce = '0'.repeat(32)) => {
    const query = `{ nodeStatement(node: "node-1", nonce: "${nonce}") { ${fields} } }`;
    const { body } = await request(`${cluster.gateway}/web/graphql`, { token: reader, json: { query } });
    return body.errors?.[0].extensions.code;
  };
  const codes = await Promise.all([codeOf('root'), codeOf('heads { root }'), codeOf('root', 'a b')]);
  assert.deepEqual(codes, [undefined, 'FORBIDDEN', 'INVALID_ARGUMENT']);
});

test('a receipt is checked without the cluster, and exported keys are used by another auditor', async () => {
  const [receipt, state, keys, other] = ['receipt', 'state', 'keys', 'other'].map((name) =>
    join(cluster.dataDir, `${name}.json`),
  );
  const online = (...args) => runCommand([...args, '--url', cluster.gateway, '--token', cluster.tokens.operator]);
  await untilRootsEqual(nodes);
  assert.match((await online('audit', '--state', state, '--export-keys', keys)).stdout, /Taken on trust/);
  const pinned = await online('audit', '--state', other, '--keys', keys);
  assert.deepEqual([pinned.code, pinned.stdout.includes('Taken on trust')], [0, false]);
  const published = await online('publish', 'paid', 'text', '--key', 'k', '--header', 'a=b', '--receipt', receipt);
  assert.equal(published.stderr, '');
  const id = published.stdout.trim();
  const offline = async (...args) => (await runCommand(['verify', ...args, '--receipt', receipt])).code;
  assert.equal(await offline(id, '--state', state), 0);
  assert.equal(await offline(id, '--state', `${state}.absent`), 1);
  assert.equal(await offline(id, '--origin', '0'.repeat(32)), 1);
  assert.equal(await offline('0'.repeat(64)), 1);
  const { stdout } = await online('verify', id, '--state', state, '--save', other, '--json');
  assert.deepEqual([JSON.parse(stdout).takenOnTrust, JSON.parse(await readFile(other, 'utf8')).id], [[], id]);
});

test('the record of an erasure is not shown to other readers of the topic', async () => {
  const clientOf = async (name, scope) => {
    const own = await tokenOf(cluster.dataDir, name, { scope });
    return resources.adopt(connect({ url: cluster.gateway, token: own }), (one) => one.close());
  };
  const clients = await Promise.all([
    clientOf('ada', 'messages:read:room messages:post:room'),
    clientOf('moderator', 'messages:read:room messages:erase:room'),
    clientOf('bob', 'messages:read:room messages:post:room'),
  ]);
  const { id } = await clients[0].publish('room', 'text');
  await clients[0].erase(id);
  await untilRootsEqual(nodes);
  const proofs = await Promise.all(clients.map((client) => client.proof(id)));
  assert.deepEqual(
    proofs.map((proof) => verifyMessageProof(proof).content),
    ['erased', 'erased', 'not-shown'],
  );
});

test('a corrupted state is an error, and stays as it is', async () => {
  const state = join(cluster.dataDir, 'damaged.json');
  for (const text of ['', '{"version":2}']) {
    await writeFile(state, text);
    const { code, stderr } = await audit(state);
    assert.deepEqual([code, await readFile(state, 'utf8')], [1, text]);
    assert.match(stderr, /^grapevine: cannot (read|use) .*damaged.json/);
  }
});

test('the example of a pipeline names a dropped, an altered and a swapped message', async () => {
  using stages = new DisposableStack();
  const start = (file: string, ...args: string[]) => {
    const flags = ['--import', import.meta.resolve('./package-from-sources.ts')];
    const child = spawn(process.execPath, [...flags, join(root, 'docs/examples/pipeline', file), ...args], {
      env: { ...process.env, GRAPEVINE_URL: cluster.gateway, GRAPEVINE_TOKEN: cluster.tokens.operator },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    stages.defer(() => child.kill());
    const lines: string[] = [];
    createInterface(child.stdout).on('line', (line) => lines.push(line));
    return { child, lines };
  };
  const consumer = start('consume.js');
  const relay = start('relay.js', '--drop', 'order-7', '--alter', 'order-13', '--swap', 'order-18');
  await until('both have subscribed', () => consumer.lines.length + relay.lines.length === 2, 120_000);
  assert.deepEqual(await once(start('produce.js').child, 'exit'), [0, null]);
  await until('four checkpoints are compared', () => consumer.lines.length === 5, 120_000);
  assert.deepEqual(consumer.lines.slice(1), [
    'All 5 orders have arrived.',
    'Message order-7 is missing.',
    'Message order-13 was altered.',
    'Message order-18 arrived after a message that was sent later.',
  ]);
});
