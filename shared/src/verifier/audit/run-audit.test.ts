import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signStatement } from '../../contracts/cluster/statement.ts';
import { toHex } from '../../encoding/bytes.ts';
import { nodeRoot } from '../../log/node-root.fixture.ts';
import { referenceConsistency, referenceRoot } from '../../merkle/reference-tree.fixture.ts';
import { nobleTreeHash as hash } from '../../merkle/tree-hash.ts';
import { Origin } from '../origin.fixture.ts';
import { signedHeadOf } from '../signed-head.ts';
import { verifyForkProof } from '../verify-consistency.ts';
import { AuditStateError } from './audit-state.ts';
import { runAudit } from './run-audit.ts';

const [origin, other] = [new Origin(1), new Origin(2)];
const day = 86_400_000;

const log = (size: number, of = origin) => ({ of, leaves: of.leaves.slice(0, size) });
/** The same origin's log with another entry 1. */
const forked = (size: number) => ({ of: origin, leaves: log(size).leaves.with(1, other.leaves[1]) });

/** A cluster whose nodes have these logs, or are down. It returns one head per page. */
function clusterOf(nodes) {
  return {
    nodes: async () => Object.keys(nodes).map((name) => ({ name, origin: origin.id, state: 'alive' })),
    async heads(node, after = '') {
      if (nodes[node] === 'down') throw new Error('no response');
      const heads = nodes[node].map(({ of, leaves }) => of.head(leaves.length, leaves));
      const [first, second] = heads
        .filter((head) => head.origin > after)
        .sort((a, b) => (a.origin < b.origin ? -1 : 1));
      return { items: first ? [first] : [], next: second ? first.origin : null };
    },
    async proof(node, id, from, to) {
      const { leaves } = nodes[node].find(({ of }) => of.id === id);
      const path = referenceConsistency(hash, from, leaves.slice(0, to)).map(toHex);
      return { root: toHex(referenceRoot(hash, leaves.slice(0, from))), path };
    },
  };
}

let nonces = 0;
const audit = (nodes, previous?, options = {}, replaced = {}) =>
  runAudit(
    { ...clusterOf(nodes), ...replaced },
    { state: previous && JSON.parse(JSON.stringify(previous.state)), nowMs: 0, ...options },
    { nonce: () => String(++nonces).padStart(32, '0'), pause: async () => options.onPause?.() },
  );
const summaryOf = ({ verdict, findings }) => [verdict, ...findings.map(({ kind }) => kind)].join(' ');
const sizesOf = ({ state }) => state.logs.map(({ head }) => head.size).sort((a, b) => a - b);

test('passes while logs grow, although nodes differ in the newest entries', async () => {
  const first = await audit({ a: [log(3)], b: [] });
  const second = await audit({ a: [log(5), log(2, other)], b: [log(9), log(1, other)] }, first);
  assert.deepEqual([summaryOf(first), summaryOf(second), sizesOf(second)], ['passed', 'passed', [2, 9]]);
});

test('a node that lacks what the previous audit saw is behind, and one that is down makes the audit incomplete', async () => {
  const first = await audit({ a: [log(5), log(2, other)] });
  const behind = await audit({ a: [log(6), log(2, other)], b: [log(2)] }, first);
  assert.deepEqual([behind.verdict, behind.findings], ['behind', [{ kind: 'behind', node: 'b', entries: 5 }]]);
  const down = await audit({ a: 'down', b: [log(7), log(2, other)] }, first);
  assert.deepEqual([summaryOf(down), sizesOf(down)], ['incomplete unreachable', [2, 7]]);
});

test('proves a rewritten history at any sizes, keeps the old head, and forgets it only on request', async () => {
  for (const [from, to] of [
    [2, 2],
    [3, 4],
    [4, 5],
    [8, 21],
  ]) {
    const first = await audit({ a: [log(from)] });
    const second = await audit({ a: [forked(to)] }, first);
    assert.deepEqual([summaryOf(second), second.state], ['failed rewritten', first.state]);
    assert.ok(verifyForkProof(second.findings[0].proof).valid);
    assert.equal(summaryOf(await audit({ a: [forked(to)] }, second, { accept: [other.id] })), 'failed rewritten');
    assert.equal(summaryOf(await audit({ a: [forked(to)] }, second, { accept: [origin.id] })), 'passed');
  }
});

test('proves that nodes show different histories, also in the first audit and while another node is down', async () => {
  const report = await audit({ a: [log(4)], b: [forked(7)], c: [log(4)], d: 'down' });
  assert.deepEqual([summaryOf(report), report.state.logs], ['failed forked unreachable', []]);
  const [{ olderAt, newerAt, proof }] = report.findings;
  assert.deepEqual([olderAt, newerAt, verifyForkProof(proof).valid], [['a', 'c'], ['b'], true]);
});

test('honest heads cannot be made to look like a fork', () => {
  const proof = origin.consistency(4, 7);
  for (const root of [proof.older.root, proof.newer.root]) {
    assert.equal(verifyForkProof({ ...proof, root }).step, 'path');
  }
  const older = { ...proof.older, root: proof.newer.root };
  assert.equal(verifyForkProof({ ...proof, older, root: proof.older.root }).step, 'signature');
});

test('a log that has shrunk or vanished at all nodes is lost', async () => {
  const first = await audit({ a: [log(5)], b: [log(5)] });
  for (const logs of [[log(4)], []]) {
    const second = await audit({ a: logs, b: [] }, first);
    assert.deepEqual([summaryOf(second), sizesOf(second)], ['failed lost', [5]]);
  }
});

test('a node that is down or not listed excuses missing entries for a day', async () => {
  const first = await audit({ a: [log(3)], b: [log(5)] });
  for (const nodes of [{ a: [log(3)] }, { a: [log(3)], b: [], c: 'down' }]) {
    const second = await audit(nodes, first, { nowMs: day });
    const third = await audit(nodes, second, { nowMs: 2 * day - 1 });
    assert.match(summaryOf(third), /^incomplete missing/);
    assert.match(summaryOf(await audit(nodes, third, { nowMs: 2 * day })), /^failed lost/);
    const returned = await audit({ a: [log(5)] }, third, { nowMs: 2 * day });
    assert.equal(summaryOf(await audit({ c: 'down' }, returned, { nowMs: 9 * day })), 'incomplete missing unreachable');
  }
});

test('forged heads and wrong proofs fail the audit, and are not remembered', async () => {
  const first = await audit({ a: [log(3)] });
  const proof = async () => ({ root: origin.head(3).root, path: [] });
  const wrong = await audit({ a: [log(7)] }, first, {}, { proof });
  assert.deepEqual([summaryOf(wrong), sizesOf(wrong)], ['failed invalid', [3]]);
  const heads = async () => ({ items: [{ ...origin.head(7), size: 8 }], next: null });
  const forged = await audit({ a: [] }, undefined, {}, { heads });
  assert.deepEqual([summaryOf(forged), sizesOf(forged)], ['failed invalid', []]);
});

test('a head without a proof is not remembered, and the other nodes are still compared', async () => {
  const first = await audit({ a: [log(3)] });
  const nodes = { a: [log(9)], b: [log(5)] };
  const proof = (node, ...rest) => (node === 'a' ? Promise.resolve('nonsense') : clusterOf(nodes).proof(node, ...rest));
  const second = await audit(nodes, first, {}, { proof });
  assert.deepEqual([summaryOf(second), sizesOf(second)], ['incomplete unreachable', [5]]);
});

test('ends if a node returns pages for ever', async () => {
  const heads = async () => ({ items: [], next: origin.id });
  assert.equal(summaryOf(await audit({ a: [] }, undefined, {}, { heads })), 'incomplete unreachable');
});

test('rejects a corrupted state', async () => {
  const unsigned = { version: 1, logs: [{ head: { ...origin.head(3), size: 2 }, nodes: [] }] };
  for (const state of [null, {}, unsigned])
    await assert.rejects(audit({ a: [] }, undefined, { state }), AuditStateError);
});

const third = new Origin(3);

/** Makes the nodes sign statements with these keys. Each lists all that have a key as members. */
function signing(nodes, keys = { a: origin, b: other }, unsigned = []) {
  const members = Object.entries(keys).map(([name, { id }]) => ({ name, origin: id }));
  return {
    async statement(node, nonce) {
      if (!Array.isArray(nodes[node]) || unsigned.includes(node)) throw new Error('no statement');
      const heads = nodes[node].map(({ of, leaves }) => of.head(leaves.length, leaves));
      const root = toHex(nodeRoot(hash, heads.map(signedHeadOf)));
      return { ...signStatement(nonce, { node, members, root }, keys[node].signer), heads };
    },
  };
}
const signedAudit = (nodes, previous?, options?, ...rest) => audit(nodes, previous, options, signing(nodes, ...rest));
const both = (size) => ({ a: [log(size)], b: [log(size)] });

test('an empty replica is behind in the first audit, unless it catches up with the start of the audit', async () => {
  const nodes = { a: [log(3)], b: [] };
  assert.deepEqual((await signedAudit(nodes)).findings, [{ kind: 'behind', node: 'b', entries: 3 }]);
  const onPause = () => Object.assign(nodes, { a: [log(9)], b: [log(5)] });
  assert.equal(summaryOf(await signedAudit(nodes, undefined, { onPause })), 'passed');
});

test('a stranger cannot catch up in the place of a node', async () => {
  const [nodes, keys] = [
    { a: [log(3)], b: [] },
    { a: origin, b: other },
  ];
  const onPause = () => [Object.assign(nodes, both(3)), Object.assign(keys, { b: third })];
  assert.equal(summaryOf(await signedAudit(nodes, undefined, { onPause }, keys)), 'incomplete unreachable');
});

test('a hidden node is missed in the first audit, and one key cannot be two nodes', async () => {
  assert.equal(summaryOf(await signedAudit({ a: [log(3)] })), 'incomplete unreachable');
  const twice = await signedAudit(both(3), undefined, {}, { a: origin, b: origin });
  assert.deepEqual([summaryOf(twice), twice.state], ['incomplete disputed', { version: 1, logs: [] }]);
});

test('a new key and its log are remembered only once the key is accepted or given', async () => {
  const first = await signedAudit(both(3));
  const keys = { a: origin, b: third };
  const replaced = await signedAudit({ a: [log(3)], b: [log(3), log(1, third)] }, first, {}, keys);
  assert.deepEqual([summaryOf(replaced), replaced.state], ['incomplete new-key', first.state]);
  const accepted = await signedAudit(both(3), first, { acceptKeys: [third.id] }, keys);
  assert.equal(summaryOf(await signedAudit(both(3), accepted, {}, keys)), 'passed');
  const given = { keys: accepted.state.keys };
  assert.equal(summaryOf(await signedAudit(both(3), first, given, keys)), 'passed');
  assert.equal(summaryOf(await signedAudit(both(3), undefined, given)), 'incomplete new-key');
  await assert.rejects(signedAudit(both(3), first, { keys: [] }), AuditStateError);
});

test('entries that only a node with a new key has shown are missing, not lost, while it is away', async () => {
  const alone = (previous) => signedAudit({ a: [log(3)] }, previous, {}, { a: origin });
  const joined = await signedAudit({ a: [log(3)], b: [log(5)] }, await alone(undefined));
  assert.equal(summaryOf(await alone(joined)), 'incomplete missing');
});

test('a key is removed only on request, and only if no node lists it any more', async () => {
  const first = await signedAudit(both(3));
  const [nodes, accept] = [{ a: [log(3)] }, { acceptKeys: [other.id] }];
  assert.equal(summaryOf(await signedAudit(nodes, first, accept)), 'incomplete unreachable');
  assert.equal(summaryOf(await signedAudit(nodes, first, {}, { a: origin })), 'incomplete missing-key unreachable');
  const { verdict, state } = await signedAudit(nodes, first, accept, { a: origin });
  assert.deepEqual([verdict, state.keys], ['passed', [{ name: 'a', origin: origin.id }]]);
});

test('unsigned nodes pass only on request, and never after they have signed', async () => {
  const mixed = (previous, options) => signedAudit(both(3), previous, options, undefined, ['b']);
  const first = await mixed(await audit(both(2)), {});
  assert.equal(summaryOf(first), 'incomplete unsigned');
  const allowed = await mixed(first, { allowUnsigned: true });
  assert.deepEqual([allowed.verdict, allowed.unsigned], ['passed', ['b']]);
  const upgraded = await signedAudit(both(3), allowed);
  assert.equal(summaryOf(upgraded), 'passed');
  for (const keys of [undefined, first.state.keys]) {
    assert.equal(summaryOf(await mixed(upgraded, { allowUnsigned: true, keys })), 'incomplete unreachable');
  }
});

test('a state without keys does not get those of another cluster', async () => {
  const report = await signedAudit({ a: [log(1, third)] }, await audit({ a: [log(3)] }), {}, { a: third });
  assert.deepEqual([summaryOf(report), sizesOf(report), report.state.keys], ['failed lost', [3], undefined]);
});

test('says pruned if no node has the proof, and keeps the head until that is accepted', async () => {
  const first = await signedAudit(both(3));
  const prunedAt = (names, nodes, options = {}) => {
    const error = Object.assign(new Error('pruned'), { code: 'PRUNED' });
    const proof = (node, ...rest) =>
      names.includes(node) ? Promise.reject(error) : clusterOf(nodes).proof(node, ...rest);
    return audit(nodes, first, options, { ...signing(nodes), proof });
  };
  const late = await prunedAt(['a', 'b'], both(7));
  assert.deepEqual([summaryOf(late), late.state], ['pruned pruned', first.state]);
  assert.equal(summaryOf(await prunedAt(['a'], both(7))), 'passed');
  assert.equal(summaryOf(await prunedAt(['a'], { a: [forked(7)], b: [forked(7)] })), 'failed rewritten');
  assert.equal(summaryOf(await prunedAt(['a', 'b'], both(3))), 'passed');
  const accepted = await prunedAt(['a', 'b'], both(7), { accept: [origin.id] });
  assert.deepEqual([summaryOf(accepted), sizesOf(accepted)], ['passed', [7]]);
});

test('a node cannot take back entries that only it had when the audit began', async () => {
  for (const left of [[], [log(1, other)]]) {
    const nodes = { a: [log(3)], b: [log(2, other)] };
    const onPause = () => Object.assign(nodes, { a: [log(3), ...left], b: [log(3), ...left] });
    const { verdict, findings } = await signedAudit(nodes, undefined, { onPause });
    assert.deepEqual([verdict, findings[0].node], ['incomplete', 'b']);
    assert.match(findings[0].reason, new RegExp(`fewer entries of the log ${other.id}`));
  }
});

test('the next audit accepts the state of one whose time has a fraction', async () => {
  const second = await audit({ a: 'down' }, await audit({ a: [log(3)] }), { nowMs: 0.5 });
  assert.equal(summaryOf(await audit({ a: [log(3)] }, second)), 'passed');
});

test('a list that is an object with a length is malformed, in a statement and in the state', async () => {
  const list = { length: { toString: 1 } };
  const statement = async (...request) => ({ ...(await signing(both(3)).statement(...request)), heads: list });
  const { findings } = await audit({ a: [log(3)] }, undefined, {}, { statement });
  assert.deepEqual(findings, [{ kind: 'unreachable', node: 'a', reason: 'Its response is malformed.' }]);
  await assert.rejects(audit({ a: [] }, undefined, { state: { version: 1, logs: [], keys: list } }), AuditStateError);
});
