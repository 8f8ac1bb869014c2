import assert from 'node:assert/strict';
import { test } from 'node:test';
import { healthOf } from './cluster-health.ts';
import { readGroups } from './read-groups.ts';

const nowMs = Date.parse('2030-01-01T12:00:00Z');
const unknown = { trouble: null, damage: null, disk: null, pruning: null, agreement: null, brokenObjects: null };
const node = (name, changes) => ({
  name,
  state: 'alive',
  reachable: true,
  voters: null,
  unfitness: null,
  ...unknown,
  ...changes,
});
const proven = { kind: 'proven', upToMs: 0, isExact: false };
const unproven = { kind: 'unproven', reason: 'No.', isInStep: false };
const pair = (verdict) => ({ verdict, pairs: [{ a: 'a', b: 'b', state: verdict }] });
const sound = { nodes: [node('a'), node('b')], consistency: pair('behind'), finding: proven, nowMs };
const health = (changes) => healthOf({ ...sound, services: [], gateways: [], groups: [], ...changes });
const sentences = (changes) => health(changes).problems.map(({ sentence }) => sentence);

test('good news needs a proof, and bad news does not', () => {
  for (const [changes, replicas, problems] of [
    [{}, 'proven', 0],
    [{ consistency: pair('equal'), finding: unproven }, 'unproven', 0],
    [{ consistency: pair('forked') }, 'forked', 1],
    [{ consistency: pair('forked'), finding: { kind: 'forked', reason: 'No.' } }, 'forked', 1],
    [{ consistency: pair('equal'), finding: { kind: 'forked', reason: 'No.' } }, 'forked', 1],
    [{ finding: { kind: 'invalid', reason: 'No.' } }, 'invalid', 1],
    [{ finding: { kind: 'behind', lags: [{ node: 'b', lagMs: 6_000 }] } }, 'behind', 1],
    [{ nodes: [node('a')], finding: { kind: 'incomplete', missing: ['b'] } }, 'incomplete', 1],
    [{ nodes: [node('a'), node('b', { reachable: false, state: 'suspect' })] }, 'unreachable', 1],
    [{ nodes: [node('a'), node('b', { reachable: false })], finding: { kind: 'checking' } }, 'unreachable', 1],
    // It has only missed the deadline of one report.
    [{ nodes: [node('a'), node('b', { reachable: false, trouble: 'timeout' })] }, 'proven', 0],
    // Both nodes respond, and only their comparison has timed out.
    [{ consistency: pair('unreachable') }, 'proven', 0],
    [{ consistency: pair('unreachable'), finding: unproven }, 'unproven', 1],
  ]) {
    const found = health(changes);
    assert.deepEqual([found.replicas, found.problems.length], [replicas, problems], JSON.stringify(changes));
  }
});

test('repaired damage is a problem for six hours', () => {
  const after = (lastFoundAt) => sentences({ nodes: [node('a', { damage: { records: 11, lastFoundAt } })] });
  assert.match(after('2030-01-01T06:01:00Z')[0], /^a has found 11 damaged records so far/);
  assert.deepEqual(after('2030-01-01T05:59:00Z'), []);
  assert.deepEqual(after('2040-01-01T00:00:00Z'), [], 'it was found while the clock was wrong');
});

test('a voter that is lost has to be replaced, and stays a problem when it is forgotten', () => {
  const [a, b] = ['a', 'b'].map((name) => node(name, { voters: ['a', 'b', 'c'] }));
  const dead = (name) => node(name, { state: 'dead', reachable: false });
  const advice = (changes) => health(changes).problems.flatMap(({ details = [] }) => details);
  const replace = 'if c is gone for good, start an empty node with the name c, because it is a voter';
  assert.deepEqual(sentences({ nodes: [a, b, node('c')] }), []);
  assert.deepEqual(advice({ nodes: [a, b, dead('c'), dead('d')] }), [
    replace,
    'if d is gone for good, run: grapevine forget d',
  ]);
  assert.deepEqual(advice({ nodes: [a, b], finding: { kind: 'incomplete', missing: ['c'] } }), [replace]);
  assert.deepEqual(sentences({ nodes: [a, b, node('d')] }), [
    'the voter c is not in the cluster, so jobs survive the loss of fewer nodes',
  ]);
  assert.deepEqual(sentences({ nodes: [node('b', { voters: ['a'] }), node('d')] }), [
    'the voter a is not in the cluster, so no jobs are delivered',
  ]);
});

test('an instance that several gateways avoid is one problem, with its reason', () => {
  const instance = { upstream: 'mobile', url: 'http://m', state: 'unhealthy', inUse: false, reason: 'it fails' };
  const suspect = { ...instance, url: 'http://n', state: 'suspect', inUse: true };
  const gateway = { name: 'g', instances: [instance, suspect], troubles: [] };
  const services = [{ kind: 'bff', name: 'mobile', url: 'http://m', available: false, certificates: [] }];
  assert.deepEqual(sentences({ services, gateways: [gateway, { ...gateway, troubles: ['config-refused'] }] }), [
    'the instance http://m of mobile is unavailable: it fails',
    'gateway g has rejected its configuration file',
  ]);
});

const activity = { waitingWorkers: 0, idleMs: 0, doneLastMinute: 0, failing: false, failingShare: null };
const group = {
  name: 'q',
  owner: 'a',
  paused: false,
  depth: 3,
  oldestAt: null,
  inFlight: 1,
  retrying: 0,
  deadLetters: 0,
  activity,
};

test('queues are problems if they have dead letters, no owner or no worker, or are failing or stuck', () => {
  const old = { oldestAt: '2030-01-01T11:00:00Z' };
  for (const [changes, expected] of [
    [{}, /^$/],
    [{ ...old, paused: true }, /^$/],
    [{ ...old, activity: { ...activity, waitingWorkers: 1 } }, /^$/],
    [{ ...old, depth: 1 }, /^$/],
    [old, /^the queue q is stuck/],
    [{ owner: null }, /has no node/],
    [{ inFlight: 0, activity: { ...activity, idleMs: null } }, /has 3 jobs and no worker$/],
    [{ activity: { ...activity, failing: true, failingShare: 47 / 78 } }, /^the queue q is failing: 60 % of/],
    [{ deadLetters: 1 }, /has a dead letter$/],
  ]) {
    assert.match(sentences({ groups: [{ ...group, ...changes }] }).join(), expected);
  }
  const many = sentences({ groups: Array(20).fill({ ...group, owner: null }) });
  assert.deepEqual(many.slice(5), ['15 more queues have the same problem']);
});

test('queues that were not checked are named as such', async () => {
  const endless = { queueGroups: { nodes: [group], pageInfo: { hasNextPage: true, endCursor: 'q' } } };
  assert.equal((await readGroups(async () => endless)).unchecked, 'Only the first 5 queues were checked.');
  assert.match((await readGroups(() => Promise.reject(new Error('No node.')))).unchecked, /not be checked: No node/);
});

test('different lists of voters are a problem, whatever the order of their names', () => {
  const problemsOf = (...lists) =>
    health({ nodes: lists.map((list, i) => node('abc'[i], { voters: [...list] })) }).problems;
  assert.deepEqual(problemsOf('abc', 'cba', 'bac'), []);
  const [{ sentence, details }] = problemsOf('abc', 'abc', 'c');
  assert.equal(sentence, 'the nodes have different lists of voters');
  assert.deepEqual(details.slice(0, 2), ['  a, b and c (at a and b)', '  c (at c)']);
});

test('an unfit voter is named with its reason, its remedy and the effect on callers', () => {
  const unfitness = { reason: 'other-rules', found: 'Its rules differ.', remedy: 'correct them', isLastResort: false };
  const problemsOf = (voters, changes = {}) =>
    health({ nodes: [node('a', { voters, unfitness: { ...unfitness, ...changes } }), node('b', { voters })] }).problems;
  const [handedOver] = problemsOf(['a', 'b']);
  assert.match(handedOver.sentence, /^a is not fit to decide, so other voters take .*: Its rules differ$/);
  assert.deepEqual(handedOver.details, ['correct them']);
  assert.match(problemsOf(['a'])[0].sentence, /no other voter is, so jobs wait and conditional publishes fail/);
  assert.deepEqual([problemsOf(['b']), problemsOf(['a'], { remedy: null })], [[], []]);
});
