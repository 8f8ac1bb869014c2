import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headlineOf, healthOf } from './cluster-health.ts';
import { readGroups } from './read-groups.ts';

const nowMs = Date.parse('2030-01-01T12:00:00Z');
const unknown = { trouble: null, damage: null, disk: null, pruning: null, agreement: null, brokenObjects: null };
const node = (name, changes) => ({
  name,
  state: 'alive',
  reachable: true,
  http: `https://${name}.test:7101`,
  udp: `${name}.test:7201`,
  catchUp: null,
  voters: null,
  unfitness: null,
  ...unknown,
  ...changes,
});
const proven = { kind: 'proven', upToMs: 0, isExact: false };
const unproven = { kind: 'unproven', reason: 'No.', isInStep: false };
const pair = (verdict) => ({ verdict, pairs: [{ a: 'a', b: 'b', state: verdict }] });
const sound = { nodes: [node('a'), node('b')], consistency: pair('behind'), finding: proven, nowMs };
const health = (changes) => healthOf({ ...sound, services: [], processes: [], gateways: [], groups: [], ...changes });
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

test('repaired corruption is a problem for six hours', () => {
  const after = (lastFoundAt) => sentences({ nodes: [node('a', { damage: { records: 11, lastFoundAt } })] });
  assert.match(after('2030-01-01T06:01:00Z')[0], /^a has found 11 corrupted records so far/);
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

test('neither one node nor a minority can advise to give up the data of another', () => {
  const adviceOf = (...nodes) => health({ nodes }).problems[0].details;
  const [x, y, z] = [...'xyz'].map((name) => node(name, { state: 'dead', reachable: false }));
  const doubt = ['too few nodes confirm that x is down: look at its host'];
  assert.deepEqual(adviceOf(node('a'), x), doubt);
  assert.deepEqual(adviceOf(node('a'), node('b', { deadPeers: [] }), x), doubt);
  assert.deepEqual(adviceOf(node('a'), node('b'), x, y, z), doubt);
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

test('the headline is the short form of the worst problem, and names keep their case', () => {
  const headlineWith = (changes) => headlineOf(health({ nodes: [node('a', changes), node('b')] }));
  assert.equal(headlineWith({}), undefined);
  assert.equal(headlineWith({ trouble: 'The disk is full.' }), 'a accepts no messages');
  assert.equal(headlineWith({ forks: 1 }), 'a has found a log with two histories');
  assert.equal(
    headlineOf(health({ finding: { kind: 'invalid', reason: 'Wrong key.' } })),
    'A statement does not verify',
  );
});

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

test('an ineligible voter is named with its reason, its remedy and the effect on callers', () => {
  const ineligibility = {
    reason: 'other-rules',
    found: 'Its rules differ.',
    remedy: 'correct them',
    isLastResort: false,
  };
  const problemsOf = (voters, changes = {}) =>
    health({ nodes: [node('a', { voters, unfitness: { ...ineligibility, ...changes } }), node('b', { voters })] })
      .problems;
  const [handedOver] = problemsOf(['a', 'b']);
  assert.match(handedOver.sentence, /^a is not eligible to decide, so other voters take .*: Its rules differ$/);
  assert.deepEqual(handedOver.details, ['correct them']);
  assert.match(problemsOf(['a'])[0].sentence, /no other voter is, so jobs wait and conditional publishes fail/);
  assert.equal(problemsOf(['b'])[0].sentence, 'a has no majority for its settings: Its rules differ');
  assert.deepEqual([problemsOf(['b'], { reason: 'behind' }), problemsOf(['a'], { remedy: null })], [[], []]);
});

const running = { name: null, silentPort: null, trouble: null };
/** The node and bff-web of a host; `silent` are the roles that do not respond. */
const host = (name, ...silent) =>
  Object.entries({ node: 7101, 'bff-web': 8081 }).map(([role, port]) => ({
    ...{ ...running, role, host: `${name}.test`, url: `https://${name}.test:${port}` },
    ...(role === 'node' && { name }),
    ...(silent.includes(role) && { silentPort: port, trouble: 'refused' }),
  }));

test('a silent host or process is one problem, which comes before its effects', () => {
  const instance = { upstream: 'web', url: 'https://b.test:8081', state: 'unhealthy', inUse: false, reason: 'no' };
  const gateways = [{ name: 'g', instances: [instance], troubles: [] }];
  const broken = { gateways, groups: [{ ...group, owner: null }] };
  const nodes = [node('a'), node('b', { reachable: false, state: 'dead' }), node('c')];
  const effect = 'the queue q has no node that delivers its jobs';
  const { problems, cause } = health({ ...broken, nodes, processes: [...host('a'), ...host('b', 'node', 'bff-web')] });
  assert.deepEqual([cause, problems[1].sentence, problems.length], ['host b.test does not respond', effect, 2]);
  assert.match(problems[0].details.at(-1), /grapevine forget b$/);
  assert.deepEqual(sentences({ ...broken, processes: host('b', 'bff-web') }), [
    'bff-web on host b.test does not respond at TCP 8081',
    effect,
  ]);
});

test('a gateway is blamed for an unavailable instance that most gateways do not have', () => {
  const current = { upstream: 'web', url: 'https://b.test:8081', state: 'healthy', inUse: true, reason: '' };
  const removed = { ...current, url: 'https://old.test:8081', state: 'unhealthy', inUse: false };
  const blamed = (...lists) => {
    const gateways = lists.map((instances, i) => ({ name: `${'abc'[i]}.test`, instances, troubles: [] }));
    return health({ gateways, processes: host('a') }).problems[0].hosts;
  };
  assert.deepEqual(blamed([current, removed], [current], [current]), ['a.test']);
  assert.deepEqual(blamed([current, removed], [current, removed], [current]), []);
  assert.deepEqual(blamed([removed], [], []), []);
});

test('a planned node is missed even if no member knows it', () => {
  assert.deepEqual(sentences({ processes: host('c', 'node') }), ['node c on host c.test does not respond at TCP 7101']);
  assert.match(sentences({ processes: host('c') }).join(), /^node c on host c.test is not a member of the cluster/);
});

test('blocked gossip is named, also if only one direction is blocked, and comes before the lag', () => {
  const finding = { kind: 'behind', lags: [{ node: 'a', lagMs: 6_000 }] };
  const causeOf = (...dead) =>
    health({ nodes: dead.map((names, i) => node('abc'[i], { deadPeers: [...names] })), finding }).cause;
  const blocked = 'c responds by HTTP, but its gossip does not arrive: check UDP 7201';
  assert.deepEqual([causeOf('c', 'c', 'ab'), causeOf('', '', 'ab'), causeOf('c', 'c', '')], Array(3).fill(blocked));
  assert.match(causeOf('b', 'a'), /^a and b respond by HTTP, but their gossip/);
  assert.match(causeOf('x', 'x'), /^a lacks .* 6 s, and is not catching up: check its load, and UDP 7201$/);
  assert.match(health({ nodes: [node('a', { catchUp: {} }), node('b')], finding }).cause, /and is catching up$/);
});

test('a lag that held up pruning is over once agreement is proven', () => {
  const nodes = [node('a', { pruning: { heldUpBy: [{ node: 'b', reason: 'behind' }] } }), node('b')];
  assert.deepEqual(sentences({ nodes }), []);
  assert.deepEqual(sentences({ nodes, finding: unproven }), ['b lacks messages, which holds up pruning at a']);
});

test('a forgotten node, or rules that are the same again, hold up nothing once agreement is proven', () => {
  const heldUp = (name, reason, otherRules = []) => {
    const changes = { pruning: { heldUpBy: [{ node: name, reason }] }, agreement: { otherRules, wrongClocks: [] } };
    return sentences({ nodes: [node('a', changes), node('b')] });
  };
  assert.deepEqual([heldUp('j', 'behind'), heldUp('b', 'other-rules')], [[], []]);
  assert.match(heldUp('b', 'other-rules', ['b']).join(), /same rules.*pruning is held up/);
  assert.match(heldUp('j', 'unreachable').join(), /^j does not respond/);
});

test('a warning does not hide a fault', () => {
  const nodes = [node('a', { damage: { records: 1, lastFoundAt: '2030-01-01T11:00:00Z' } }), node('b')];
  assert.match(health({ nodes, groups: [{ ...group, owner: null }] }).cause, /^the queue q/);
});

test('whatever could not be checked is listed', async () => {
  const services = [{ kind: 'gateway', name: 'g', url: 'http://g', available: true, certificates: [] }];
  const forbidden = await readGroups(() => Promise.reject(Object.assign(new Error(), { code: 'FORBIDDEN' })));
  for (const [changes, expected] of [
    [{}, /^$/],
    [{ services: [] }, /^Gateways and BFFs are not checked/],
    [{ processes: [{ ...running, role: 'bridge', host: 'a', url: null }] }, /^Not checked: bridge on host a/],
    [{ nodes: [node('a', { disk: { roomBytes: null, daysUntilFull: null } })] }, /^The disk of a/],
    [forbidden, /cluster:inspect/],
  ]) {
    assert.match(health({ services, ...changes }).unchecked.join(), expected);
  }
});

test('a process that is overloaded is called so, and not silent', () => {
  const nodes = [node('a'), node('b', { reachable: false })];
  const services = [{ kind: 'bff', name: 'web', url: 'http://c:8081', available: true, certificates: [] }];
  assert.deepEqual(sentences({ nodes, services, finding: unproven }), ['b does not respond']);
  assert.deepEqual(sentences({ nodes, services, finding: unproven, overloaded: ['b', 'http://c:8081'] }), [
    'b is overloaded, and rejects requests',
    'BFF http://c:8081 (web) is overloaded, and rejects requests',
  ]);
});

const inDays = (days) => new Date(nowMs + days * 86_400_000).toISOString();
const certificate = (days, option = 'node.tls') => ({ host: 'a.test', option, expiresAt: inDays(days) });

test('the certificate of a host without a gateway is one problem, however many options name it', () => {
  assert.deepEqual(sentences({ certificates: [certificate(15)] }), []);
  assert.deepEqual(sentences({ certificates: [certificate(2), certificate(2, 'bffWeb.tls')] }), [
    'host a.test: the certificate of bffWeb.tls and node.tls expires at 2030-01-03T12:00:00.000Z',
  ]);
});

test('only what leaves the cluster unable to miss a process is blocking, and only imminent harm is urgent', () => {
  const services = [{ kind: 'gateway', name: 'g', url: 'http://g', available: true, certificates: [] }];
  const withNode = (changes) => ({ nodes: [node('a', changes), node('b')] });
  const fullIn = (daysUntilFull) => withNode({ disk: { roomBytes: 1, daysUntilFull } });
  const withGroup = (changes) => ({ groups: [{ ...group, ...changes }] });
  const withTrouble = (trouble) => ({ gateways: [{ name: 'g', instances: [], troubles: [trouble] }] });
  const cases = {
    minor: [
      fullIn(3),
      withGroup({ deadLetters: 1 }),
      withNode({ damage: { records: 1, lastFoundAt: inDays(0) } }),
      withTrouble('certificate-failing'),
      { certificates: [certificate(2)] },
    ],
    urgent: [
      fullIn(0.5),
      withGroup({ inFlight: 0, activity: { ...activity, idleMs: null } }),
      withNode({ brokenObjects: ['object'] }),
      withTrouble('certificate-overdue'),
      { certificates: [certificate(0.5)] },
      { unchecked: 'Only the first 500 queues were checked.' },
    ],
    blocking: [
      fullIn(0),
      withGroup({ owner: null }),
      withNode({ quarantined: 1 }),
      withTrouble('config-refused'),
      withTrouble('of-a-later-release'),
      { certificates: [certificate(-1)] },
      { overloaded: ['a'] },
      { finding: unproven },
      { services: [] },
    ],
  };
  assert.equal(health({ services }).severity, undefined);
  for (const [severity, all] of Object.entries(cases)) {
    for (const changes of all)
      assert.equal(health({ services, ...changes }).severity, severity, JSON.stringify(changes));
  }
  const both = health({ services, ...fullIn(0.5), ...withGroup({ deadLetters: 1 }) });
  assert.deepEqual([both.severity, ...both.problems.map(({ severity }) => severity)], ['urgent', 'urgent', 'minor']);
});
