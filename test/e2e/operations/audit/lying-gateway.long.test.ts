/** A gateway in front of a real cluster falsifies each field of each response. `SEED=7` changes other characters. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { auditLogs } from '@grapevine/shared/audit/audit-logs.ts';
import { signStatement } from '@grapevine/shared/contracts/cluster/statement.ts';
import { nodeRoot } from '@grapevine/shared/log/node-root.fixture.ts';
import { nobleTreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Origin } from '@grapevine/shared/verifier/origin.fixture.ts';
import { signedHeadOf } from '@grapevine/shared/verifier/signed-head.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { fakeGateway, runCommand, sendJson } from '../../../../cli/src/commands/command.fixture.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';
import { liesAbout } from './lies.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const random = new SeededRandom(Number(process.env['SEED'] ?? 1));
const stranger = new Origin(1);

/** The last true response to each subject. */
const truths = new Map();
/** The gateway lies about the subjects that begin with `about`. */
let lie: { about: string; tell; status?: number } | undefined;
/** What `before` sets up. `older` is the state of an audit before the logs grew, and `newer` that of one after it. */
const world = {};

function subjectOf({ path, body }) {
  if (body === undefined) return path.includes('/proof') ? `growth ${path.split('/')[7]}` : path.split('/').at(-1);
  const kind = ['nodeStatement', 'erasure', 'inclusionProof', 'message'].find((word) => body.query.includes(word));
  return `${kind} ${body.variables.node ?? body.variables.id}`;
}

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 2 }), stopCluster);
  const forward = async (received, response) => {
    const { status, body } = await until(
      'the rate allows the request',
      async () => {
        const reply = await request(cluster.gateway + received.path, {
          token: cluster.tokens.operator,
          json: received.body,
        });
        return reply.status !== 429 && reply;
      },
      120_000,
    );
    const subject = subjectOf(received);
    truths.set(subject, body);
    if (lie === undefined || !subject.startsWith(lie.about)) sendJson(response, status, body);
    else sendJson(response, lie.status ?? status, lie.tell(body, received.body?.variables));
  };
  const gateway = await fakeGateway((received, response) => void forward(received, response));
  Object.assign(world, { gateway: resources.use(gateway), file: join(dataDir, 'state.json') });
  const nodes = nodeApis(cluster);
  const publish = async (node, text) => {
    const message = { topic: text, body: text, key: text, headers: { about: text } };
    return (await node.publish({ messages: [message] })).results[0].id;
  };
  world.erased = await Promise.all(nodes.map((node, i) => publish(node, `erased-${i}`)));
  await untilRootsEqual(nodes);
  world.older = await until(
    'an audit passes',
    async () => {
      const { verdict, state } = await auditLogs(client().audit, { nowMs: 0 });
      return verdict === 'passed' && state;
    },
    120_000,
  );
  world.recorded = new Map(truths);
  world.kept = await Promise.all(nodes.map((node, i) => publish(node, `kept-${i}`)));
  await Promise.all(nodes.map((node, i) => node.erase([world.erased[i]])));
  await untilRootsEqual(nodes);
  const reports = await audits(world.older);
  assert.deepEqual(
    reports.map(({ isPositive }) => isPositive),
    [true, true],
  );
  world.newer = reports[0].state;
});

/** A new one for each call, because a client remembers the places that it was told. */
const client = () => connect({ url: world.gateway.url, token: 'any' });

/** Audits with the library and with the command line. */
async function audits(state) {
  const report = await auditLogs(client().audit, { state, nowMs: 0 }).catch(() => ({ state }));
  await writeFile(world.file, JSON.stringify(state));
  const { code } = await runCommand(['audit', '--state', world.file, ...world.gateway.target]);
  const saved = JSON.parse(await readFile(world.file, 'utf8'));
  return [
    { ...report, isPositive: report.verdict === 'passed' },
    { code, isPositive: code === 0, state: saved },
  ];
}

/** Tells each lie while `check` runs. */
async function withLies(t, about, lies, check) {
  assert.ok(lies.length > 0);
  try {
    for (const one of lies) {
      lie = { about, ...one };
      await check(one.name);
    }
  } finally {
    lie = undefined;
  }
  t.diagnostic(`${lies.length} lies about ${about}`);
}

/** A state is unspoiled if it has the true keys, and a true head for each true log. */
function assertUnspoiled({ keys, logs }, name) {
  assert.deepEqual([keys, logs.length], [world.older.keys, world.older.logs.length], name);
  for (const [i, { head, nodes }] of logs.entries()) {
    const { logs: expected } = head.size === world.older.logs[i].head.size ? world.older : world.newer;
    assert.deepEqual({ head, nodes }, expected[i], name);
  }
}

async function assertAuditsRefuse(name) {
  for (const { isPositive, state } of await audits(world.older)) {
    assert.equal(isPositive, false, name);
    assertUnspoiled(state, name);
  }
}

const forgery = {
  name: 'another key signs for the true heads and a log of its own',
  tell({ data: { nodeStatement } }, { nonce }) {
    const heads = [...nodeStatement.heads, stranger.head(1)];
    const root = nodeRoot(nobleTreeHash, heads.map(signedHeadOf)).toHex();
    return { data: { nodeStatement: { ...signStatement(nonce, { ...nodeStatement, root }, stranger.signer), heads } } };
  },
};
const refusal = (status, code) => ({ name: code, status, tell: () => ({ status, code, title: 'No', detail: 'No.' }) });

test('no lie about a statement passes an audit or spoils its state', async (t) => {
  const about = 'nodeStatement node-1';
  const donors = { swap: truths.get('nodeStatement node-2'), replay: world.recorded.get(about) };
  const last = truths.get(about);
  const wholes = [forgery, refusal(404, 'NOT_FOUND'), { name: 'replay of the same heads', tell: () => last }];
  await withLies(t, about, [...liesAbout(last, donors, random), ...wholes], assertAuditsRefuse);
  await withLies(t, 'nodeStatement', wholes, assertAuditsRefuse);
  await withLies(t, about, wholes, async (name) => {
    for (const { isPositive, state } of await audits({ version: 1, logs: [] })) {
      assert.deepEqual([isPositive, JSON.stringify(state).includes(stranger.id)], [false, false], `first use: ${name}`);
    }
  });
});

test('no lie about the growth of a log passes, and PRUNED advances nothing', async (t) => {
  const [about, other] = world.older.logs.map(({ head }) => `growth ${head.origin}`);
  await withLies(t, about, liesAbout(truths.get(about), { swap: truths.get(other) }, random), assertAuditsRefuse);
  await withLies(t, 'growth', [refusal(410, 'PRUNED')], async () => {
    const [library, command] = await audits(world.older);
    assert.deepEqual(
      [library.verdict, command.code, library.state, command.state],
      ['pruned', 4, world.older, world.older],
    );
  });
});

test('whatever the list of nodes says, an audit passes only with the statements of all true ones', async (t) => {
  await withLies(t, 'nodes', liesAbout(truths.get('nodes'), {}, random), async (name) => {
    const reports = await audits(world.older);
    for (const { state } of reports) assertUnspoiled(state, name);
    if (reports.some(({ isPositive }) => isPositive)) {
      assert.deepEqual([reports[0].nodes, reports[0].unsigned], [['node-1', 'node-2'], []], name);
    }
  });
});

/** Whether the library and the command line call the message, or its erasure, proven. */
async function verdictsOn(id) {
  await writeFile(world.file, JSON.stringify(world.newer));
  const { code } = await runCommand(['verify', id, '--state', world.file, ...world.gateway.target]);
  const result = verifyMessageProof(
    await client()
      .proof(id)
      .catch(() => null),
    { id, state: world.newer },
  );
  return [result.valid && result.content !== 'not-shown', code === 0];
}

for (const [kind, messages] of [
  ['inclusionProof', 'kept'],
  ['inclusionProof', 'erased'],
  ['erasure', 'erased'],
]) {
  test(`no lie about the ${kind} of a message that is ${messages} is called proven`, async (t) => {
    const [id, other] = world[messages];
    for (const one of [id, other]) assert.deepEqual(await verdictsOn(one), [true, true]);
    const donors = { swap: truths.get(`${kind} ${other}`), forge: { data: { inclusionProof: stranger.proof(0, 2) } } };
    await withLies(t, `${kind} ${id}`, liesAbout(truths.get(`${kind} ${id}`), donors, random), async (name) => {
      assert.deepEqual(await verdictsOn(id), [false, false], name);
    });
  });
}

test('no lie about a message agrees with its proof', async (t) => {
  const [id, other] = world.kept;
  const proof = await client().proof(id);
  const isProven = async (asked) => {
    const message = await client()
      .message(asked)
      .catch(() => undefined);
    return message !== undefined && verifyMessageProof(proof, { id, message }).valid;
  };
  assert.deepEqual([await isProven(id), await isProven(other)], [true, false]);
  const lies = liesAbout(truths.get(`message ${id}`), { swap: truths.get(`message ${other}`) }, random);
  // The library does not pass the place of a message on.
  const visible = lies.filter(({ name }) => !/\.(origin|seq)$/.test(name));
  await withLies(t, 'message', visible, async (name) => assert.equal(await isProven(id), false, name));
});
