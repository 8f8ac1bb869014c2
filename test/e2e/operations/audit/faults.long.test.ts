/**
 * `grapevine audit` while real nodes are upgraded, stop, are replaced, fork a log and lose their data. The tests build
 * on each other.
 */
import assert from 'node:assert/strict';
import { cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { snapshotFolder } from '../../../fixtures/snapshot-folder.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { request } from '../../clients.ts';
import { grapevine } from '../../command.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { MixedCluster } from '../previous-release/mixed-cluster.ts';

const released = releasedCheckout('0.3.0');
const names = ['node-1', 'node-2', 'node-3'];
const nonce = '0'.repeat(32);
const deadlineMs = 120_000;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let cluster: MixedCluster;
let isUpgraded = false;
let token: string;
let auditor: Grapevine['audit'];

before(async () => {
  ({ path: dataDir } = resources.use(await temporaryFolder()));
  cluster = resources.use(await MixedCluster.create(dataDir));
  await run([...names, 'bff-web'], released);
  await run(['bff-mobile', 'bff-service']);
  await run(['gateway']);
  token = await tokenOf(dataDir, 'auditor', { scope: 'cluster:audit' });
  auditor = resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close()).audit;
});

const run = (processes, checkout = root) => Promise.all(processes.map((name) => cluster.run(name, checkout)));
const stop = (processes) => Promise.all(processes.map((name) => cluster.stop(name)));
const publish = (node, body = 'text') => node.publish({ messages: [{ topic: 'audited', body }] });

async function publishEverywhere() {
  await Promise.all(cluster.nodes.map((node) => publish(node)));
  await untilRootsEqual(cluster.nodes, deadlineMs);
}

/** Audits once the BFF reaches the running nodes: it finds a restarted one only after a while. */
async function audit(running = names, ...flags: string[]) {
  for (const name of running) await until(`${name} is reached`, () => auditor.heads(name), deadlineMs);
  for (const name of isUpgraded ? running : []) {
    const listsAll = ({ members }) => running.every((other) => members.some((member) => member.name === other));
    await until(`${name} signs`, () => auditor.statement(name, nonce).then(listsAll), deadlineMs);
  }
  await until(
    'the running nodes are listed',
    async () => {
      const listed = (await auditor.nodes()).map(({ name }) => name);
      return running.every((name) => listed.includes(name));
    },
    deadlineMs,
  );
  const target = ['--url', cluster.gateway, '--token', token];
  const { ending, stdout, stderr } = await grapevine(
    'audit',
    ...target,
    '--state',
    join(dataDir, 'audit.json'),
    '--json',
    ...flags,
  );
  assert.equal(stderr, '');
  const report = JSON.parse(stdout);
  return { ...report, ending, kinds: report.findings.map(({ kind }) => kind) };
}

async function assertPasses(logs: number, ...flags: string[]) {
  const report = await audit(names, ...flags);
  assert.deepEqual([report.ending, report.findings, report.logs], [0, [], logs]);
}

test('passes with nodes that cannot sign on request, and after their restart with this one', async () => {
  await publishEverywhere();
  const { ending, kinds, unsigned } = await audit();
  assert.deepEqual([ending, new Set(kinds), unsigned], [2, new Set(['unsigned']), names]);
  await assertPasses(3, '--allow-unsigned');
  await run(['bff-web', 'node-1']);
  await publishEverywhere();
  await until('node-1 signs', () => auditor.statement('node-1', nonce), deadlineMs);
  await assertPasses(3, '--allow-unsigned');
  assert.deepEqual((await audit()).unsigned, ['node-2', 'node-3']);
  isUpgraded = true;
  await run(names);
  await publishEverywhere();
  await assertPasses(3);
});

test('a node that is down is no failure, neither of the audit nor of the API', async () => {
  await stop(['node-3']);
  const { ending, findings } = await audit(['node-1', 'node-2']);
  assert.deepEqual([ending, findings.map(({ kind, node }) => `${kind} ${node}`)], [2, ['unreachable node-3']]);
  for (let i = 0; i < 40; i++) {
    const { body } = await request(`${cluster.gateway}/mobile/v1/audit/nodes/node-3/heads`, { token });
    assert.equal(body.node, 'node-3', "the gateway's breaker stays closed");
  }
});

test('reports the key of a replaced node, whose log the others sign as checkpoints', async () => {
  const { origin } = (await auditor.nodes()).at(-1);
  await rm(join(dataDir, 'node-3'), { recursive: true });
  await run(['node-3']);
  await publishEverywhere();
  const successor = (await cluster.nodes[2].root()).origin;
  const { ending, findings } = await audit();
  assert.deepEqual([ending, findings], [2, [{ kind: 'new-key', node: 'node-3', origin: successor }]]);
  await assertPasses(4, '--accept-key', successor);
  const { note } = await auditor.checkpoint('node-3', origin);
  assert.match(note, new RegExp(`^grapevine/${origin}\n.*\n\n— grapevine/${successor} `, 's'));
});

test('fails with evidence after a node has written alone from a restored backup', async () => {
  const [first] = cluster.nodes;
  const { origin } = await first.root();
  const [directory, backup] = [join(dataDir, 'node-1'), join(dataDir, 'backup')];
  await stop(['node-1']);
  await snapshotFolder(directory, backup);
  await run(['node-1']);
  await publish(first, 'original');
  await untilRootsEqual(cluster.nodes, deadlineMs);
  await assertPasses(4);

  await stop(names);
  await rm(directory, { recursive: true });
  await cp(backup, directory, { recursive: true });
  await run(['node-1']);
  const shrunk = await audit(['node-1']);
  assert.deepEqual([shrunk.ending, shrunk.kinds.includes('missing')], [2, true]);

  for (const body of ['another', 'and more']) await publish(first, body);
  const rewritten = await audit(['node-1']);
  assert.deepEqual([rewritten.ending, rewritten.kinds.includes('rewritten')], [1, true]);
  const [file] = rewritten.evidence;
  const checked = await grapevine('audit', '--evidence', file);
  assert.equal(checked.ending, 0);
  assert.match(checked.stdout, new RegExp(`^valid: origin ${origin} has signed two histories`));
  const { proof } = JSON.parse(await readFile(file, 'utf8'));
  await writeFile(file, JSON.stringify({ proof: { ...proof, root: 'f'.repeat(64) } }));
  assert.equal((await grapevine('audit', '--evidence', file)).ending, 1);

  // With its key, it would exit when it learns of the fork, and there is no supervisor.
  await stop(['node-1']);
  await rm(join(directory, 'origin.key'));
  await run(names);
  const forked = await audit();
  const fork = forked.findings.find(({ kind }) => kind === 'forked');
  assert.deepEqual(
    [forked.ending, fork.origin, fork.olderAt, fork.newerAt],
    [1, origin, ['node-2', 'node-3'], ['node-1']],
  );
});

test('fails after all nodes have lost their data, until the loss is accepted', async () => {
  await stop(names);
  for (const name of names) await rm(join(dataDir, name), { recursive: true });
  await run(names);
  const { ending, kinds, findings } = await audit();
  assert.deepEqual([ending, new Set(kinds)], [1, new Set(['lost', 'new-key'])]);
  await untilRootsEqual(cluster.nodes, deadlineMs);
  const accepted = await audit(
    names,
    ...findings.flatMap(({ kind, origin }) => [kind === 'lost' ? '--accept' : '--accept-key', origin]),
  );
  assert.equal(accepted.ending, 0);
});
