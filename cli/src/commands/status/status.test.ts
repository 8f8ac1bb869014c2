import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SigningNodes } from '@grapevine/shared/verifier/agreement/signing-nodes.fixture.ts';
import { sampleSpace } from '@grapevine/test/fixtures/sample-space.ts';
import { fakeGateway, runCommand, sendJson, sendProblem } from '../command.fixture.ts';

const root = '0123456789abcdef'.repeat(4);

const unreported = {
  ...{ catchUp: null, quarantined: null, mendedViews: null, damage: null, forks: null, brokenObjects: null },
  ...{ trouble: null, version: null, commit: null, disk: null, pruning: null, agreement: null, voters: null },
  ...{ deadPeers: null, unfitness: null },
};

const addresses = { http: 'http://a:7101', udp: 'a:7201' };
const edge = {
  kind: 'gateway',
  name: 'g',
  url: 'http://g',
  version: null,
  commit: null,
  available: true,
  certificates: [],
};

const signers = () => new SigningNodes(['node-1', 'node-2']);

function report(verdict: string, pairs: object[]) {
  const node = { ...unreported, ...addresses, state: 'alive', reachable: true, root, messages: 12 };
  const away = { ...node, name: 'node-2', state: 'suspect', reachable: false, root: null, messages: null };
  const second = verdict === 'unreachable' ? away : { ...node, name: 'node-2' };
  const nodes = [node, second].map((one, i) => ({ ...signers().shown[i], ...one }));
  return {
    data: { cluster: { nodes, services: [edge], processes: [], gateways: [], consistency: { verdict, pairs } } },
  };
}

/** A gateway whose `respond` gets only the query of the report. Without `nodes`, it has no statements. */
function gatewayOf(respond, nodes?, groups = []) {
  const serve = async (request, response) => {
    const { query, variables } = request.body;
    const send = (data) => sendJson(response, 200, { data });
    if (query.includes('queueGroups')) {
      return send({ queueGroups: { nodes: groups, pageInfo: { hasNextPage: false, endCursor: null } } });
    }
    if (query.includes('nodeStatement'))
      return send({ nodeStatement: (await nodes?.statement(variables, true)) ?? null });
    if (!query.includes('consistencyProof')) return respond(request, response);
    const proofs = [0, 1]
      .filter((i) => `node${i}` in variables)
      .map((i) => ({ node: variables[`node${i}`], from: variables[`from${i}`], to: variables[`to${i}`] }));
    return send(Object.fromEntries((await nodes.proofs(proofs)).map((proof, i) => [`proof${i}`, proof])));
  };
  return fakeGateway((request, response) => void serve(request, response));
}

async function statusWith(nodes, groups, answer: object, ...options: string[]) {
  await using gateway = await gatewayOf((_request, response) => sendJson(response, 200, answer), nodes, groups);
  return await runCommand(['status', ...options, ...gateway.target]);
}

/** The nodes sign if their roots are reported to be equal. The links to runbooks are left out. */
async function status(answer, ...options: string[]) {
  const isEqual = answer.data?.cluster?.consistency.verdict === 'equal';
  const result = await statusWith(isEqual ? signers() : undefined, [], answer, ...options);
  return { ...result, stdout: result.stdout.replaceAll(/^ {2}see docs.*\n/gm, '') };
}

test('under load, agreement is proven up to a moment ago, and the verdict keeps its meaning', async () => {
  const growing = () => {
    const nodes = signers();
    const nonces = new Set();
    const statement = (request) => {
      nonces.add(request.nonce);
      nodes.sizes = [2 * nonces.size + 1, 2 * nonces.size];
      return nodes.statement(request, true);
    };
    return { statement, proofs: (requests) => nodes.proofs(requests) };
  };
  const answer = report('behind', [{ a: 'node-1', b: 'node-2', state: 'ahead', by: 1 }]);
  const { code, stdout } = await statusWith(growing(), [], answer);
  assert.equal(code, 0);
  assert.match(stdout, /^in step: all 2 replicas agree, up to \d\.\d s ago\n/);
  assert.doesNotMatch(stdout, /lacks/);
  const json = JSON.parse((await statusWith(growing(), [], answer, '--json')).stdout);
  assert.partialDeepStrictEqual(json, { verdict: 'behind', proof: { kind: 'proven' } });
});

test('an overloaded node is named, and a bff-web of 0.7.0 is asked again without that field', async () => {
  const busy = report('equal', []);
  Object.assign(busy.data.cluster, { overloaded: ['node-2'] });
  assert.match((await status(busy)).stdout, /node-2 +alive, overloaded/);

  const message = 'Cannot query field "overloaded" on type "Cluster".';
  const refusal = { errors: [{ message, extensions: { code: 'GRAPHQL_VALIDATION_FAILED', retryable: false } }] };
  const respond = ({ body }, response) =>
    body.query.includes('overloaded') ? sendJson(response, 400, refusal) : sendJson(response, 200, report('equal', []));
  await using gateway = await gatewayOf(respond, signers());
  assert.equal((await runCommand(['status', ...gateway.target])).code, 0);
});

test('a gateway that reports equal roots is not believed', async () => {
  const forked = Object.assign(signers(), { forked: ['node-2'] });
  const changed = { statement: async (request) => ({ ...(await signers().statement(request, true)), heads: [] }) };
  for (const [nodes, code, words] of [
    [undefined, 0, /^equal: .* not proven \(node-1 returned no statement/],
    [forked, 1, /^forked: /],
    [changed, 1, /^invalid: /],
    [new SigningNodes(['node-1', 'node-2', 'node-3']), 0, /^incomplete: node-3 /],
  ]) {
    const result = await statusWith(nodes, [], report('equal', []));
    assert.match(result.stdout, words);
    assert.equal(result.code, code);
  }
});

test('problems are named in the first line and have a runbook; old corruption is only noted', async () => {
  const answer = report('equal', []);
  Object.assign(answer.data.cluster.nodes[0], { damage: { records: 11, lastFoundAt: '2020-01-01T00:00:00.000Z' } });
  const unknown = { oldestAt: null, inFlight: null, retrying: null, activity: null };
  const groups = [{ name: 'mails', owner: 'node-1', paused: false, depth: 0, deadLetters: 2, ...unknown }];
  const { code, stdout } = await statusWith(signers(), groups, answer);
  const [first, , ...rest] = stdout.split('\n\n');
  assert.deepEqual(
    [code, first, ...rest],
    [
      0,
      'equal: all 2 replicas agree, but the queue mails has 2 dead letters',
      'the queue mails has 2 dead letters\n  see docs/reference/runbooks.md#grapevinedeadletters (minor: can wait)',
      'corrupted records at node-1: 11 found, 11 repaired, last at 2020-01-01T00:00:00.000Z\n',
    ],
  );
});

test('--check succeeds only if all is checked, proven and healthy, and keeps the other exit codes', async () => {
  const changed = (changes) => ({ data: { cluster: { ...report('equal', []).data.cluster, ...changes } } });
  const silent = { role: 'bff-mobile', host: 'b', name: null, url: 'http://b:8082', silentPort: 8082, trouble: 'no' };
  const errors = [{ message: 'No node responds.', extensions: { code: 'UNAVAILABLE' } }];
  const cases = [
    [changed({}), signers(), 0, /^equal: all 2 replicas agree\n/],
    [changed({}), undefined, 1, /^equal: .* not proven/],
    [changed({ services: [] }), signers(), 1, /^equal: .*, but not everything was checked\n/],
    [
      changed({ processes: [silent] }),
      signers(),
      1,
      /^equal: .*, but bff-mobile on host b does not respond at TCP 8082\n/,
    ],
    [report('unreachable', []), signers(), 2, /^unreachable: node-2 does not respond\n/],
    [{ errors }, undefined, 2, /^unreachable: No node responds/],
  ];
  const results = await Promise.all(cases.map(([answer, nodes]) => statusWith(nodes, [], answer, '--check')));
  for (const [i, [, , code, headline]] of cases.entries()) {
    assert.match(results[i].stdout, headline);
    assert.equal(results[i].code, code);
  }
});

test('--check with a severity lets milder problems pass', async () => {
  const unknown = { oldestAt: null, inFlight: null, retrying: null, activity: null };
  const group = { name: 'mails', owner: 'node-1', paused: false, depth: 0, deadLetters: 0, ...unknown };
  const cases = [
    [null, [], [0, 0, 0, 0]],
    ['minor', [{ ...group, deadLetters: 1 }], [1, 1, 0, 0]],
    ['urgent', [{ malformed: true }], [1, 1, 1, 0]],
    ['blocking', [{ ...group, owner: null, depth: 1 }], [1, 1, 1, 1]],
  ];
  const checkWith = async ([severity, groups, codes]) => {
    const run = (level) => statusWith(signers(), groups, report('equal', []), '--check', ...level, '--json');
    const results = await Promise.all([[], ['minor'], ['urgent'], ['blocking']].map(run));
    assert.deepEqual([JSON.parse(results[0].stdout).severity, results.map(({ code }) => code)], [severity, codes]);
  };
  await Promise.all(cases.map(checkWith));
  assert.equal((await status(report('unreachable', []), '--check', 'blocking')).code, 2);
  assert.equal((await status(report('equal', []), '--check', 'fatal')).code, 64);
});

test('--json says so if the queues could not be checked', async () => {
  const { problems, unchecked } = JSON.parse((await statusWith(signers(), [{}], report('equal', []), '--json')).stdout);
  assert.deepEqual([problems, unchecked], [[], 'The queues could not be checked: The response is malformed.']);
});

test('prints the verdict first, and the exit code matches it', async () => {
  const pair = { a: 'node-1', b: 'node-2', state: 'equal', by: 0 };
  const equal = await status(report('equal', [pair]));
  assert.deepEqual(equal, {
    code: 0,
    stderr: '',
    stdout: `equal: all 2 replicas agree

node    state  messages  root
node-1  alive  12        0123456789abcdef
node-2  alive  12        0123456789abcdef
`,
  });
  const behind = await status(report('behind', [{ ...pair, state: 'behind', by: 3 }]));
  assert.equal(behind.code, 0);
  assert.match(behind.stdout, /^behind: .*\n\nnode-1 lacks 3 of node-2\n$/s);
  const forked = await status(report('forked', [{ ...pair, state: 'forked' }]));
  assert.equal(forked.code, 1);
  assert.match(forked.stdout, /^forked: .*node-1 and node-2: forked\n$/s);
  const unreachable = await status(report('unreachable', [{ ...pair, state: 'unreachable' }]));
  assert.equal(unreachable.code, 2);
  assert.match(unreachable.stdout, /^unreachable: .*node-2 {2}suspect, no response {2}- /s);
});

test('shows the progress of a node that is catching up', async () => {
  const answer = report('behind', [{ a: 'node-1', b: 'node-2', state: 'ahead', by: 75 }]);
  const [, second] = answer.data.cluster.nodes;
  Object.assign(second ?? {}, { catchUp: { from: 'node-1', entries: 25, of: 100, bytesPerSecond: 24_060_000 } });
  const { code, stdout } = await status(answer);
  assert.equal(code, 0);
  assert.match(
    stdout,
    /\n\nnode-2 is catching up from node-1: 25 of 100 messages \(25 %\) at 24\.1 MB\/s\n\nnode-2 lacks 75 of node-1\n$/,
  );
  const json = JSON.parse((await status(answer, '--json')).stdout);
  assert.deepEqual([json.nodes[0].catchUp, json.nodes[1].catchUp.entries], [null, 25]);
});

test('shows long work with an estimate of its end, and a catch-up only once', async () => {
  const answer = report('equal', []);
  const [first, second] = answer.data.cluster.nodes;
  Object.assign(first ?? {}, { progress: [{ step: 'checking entries', done: 10, total: 40, secondsLeft: 180 }] });
  Object.assign(second ?? {}, {
    catchUp: { from: 'node-1', entries: 25, of: 100, bytesPerSecond: 1_000_000 },
    progress: [{ step: 'copying messages', done: 20, total: 100, secondsLeft: 9 }],
  });
  const { stdout } = await status(answer);
  assert.deepEqual(stdout.match(/.* left$/gm), [
    'node-1, checking entries: 10 of 40 (25 %), about 3 min left',
    'node-2 is catching up from node-1: 25 of 100 messages (25 %) at 1.0 MB/s, about 9 s left',
  ]);
});

test('corrupted segments are reported, and do not change the verdict', async () => {
  const answer = report('equal', []);
  const [first, second] = answer.data.cluster.nodes;
  Object.assign(first ?? {}, { quarantined: 1, damage: { records: 2, lastFoundAt: new Date().toISOString() } });
  Object.assign(second ?? {}, { quarantined: 0 });
  const { code, stdout } = await status(answer);
  assert.equal(code, 0);
  assert.match(
    stdout,
    /\n\nnode-1 has a corrupted segment in quarantine and is fetching copies from its peers\nnode-1 has found 2 corrupted records so far, most recently at \S+: check its disk and memory\n\ncorrupted records at node-1: 2 found, 1 repaired, last at \S+\n$/,
  );
  const json = JSON.parse((await status(answer, '--json')).stdout);
  assert.deepEqual([json.nodes[0].quarantined, json.nodes[1].quarantined], [1, 0]);
});

test('broken objects of the archive are named with the way out', async () => {
  const answer = report('equal', []);
  Object.assign(answer.data.cluster.nodes[0], { brokenObjects: ['ab/0-1f', 'ab/256-2e'] });
  Object.assign(answer.data.cluster.nodes[1], { brokenObjects: ['ab/0-1f'] });
  const { code, stdout } = await status(answer);
  assert.equal(code, 0);
  assert.match(stdout, /^equal: .* erased there\n/);
  assert.match(stdout, /\n {2}ab\/0-1f \(found by node-1, node-2\)\n {2}ab\/256-2e \(found by node-1\)\nrestore them/);
  assert.match(stdout, /grapevine fsck --archive.*grapevine erase/);
});

test('warns of a filling disk and of what holds up pruning; --disk shows the figures', async () => {
  // The sample also names node-3, which is no longer a member.
  const answer = report('equal', []);
  Object.assign(answer.data.cluster.nodes[0], sampleSpace);
  const { code, stdout } = await status(answer);
  assert.equal(code, 0);
  assert.equal(
    stdout.split('\n\n').at(-1),
    `node-1 will fill its disk in 3 days if it keeps growing at this rate
node-2 runs an earlier release, which holds up pruning at node-1
`,
  );
  assert.equal(
    (await status(answer, '--disk')).stdout,
    `${stdout}
node    full       room     growth/day  messages  proofs  indexes  other    reusable
node-1  in 3 days  10.5 GB  3 GB        41.2 GB   2.5 GB  1 GB     53.2 kB  0 B
node-2  -          -        -           -         -       -        -        -

node-1 prunes after 7d (entries pruned: 5000000000)
`,
  );
  const { nodes } = JSON.parse((await status(answer, '--json')).stdout);
  assert.partialDeepStrictEqual(nodes, [sampleSpace, { disk: null, pruning: null }]);
});

test('--json has the figures of disks', async () => {
  const answer = report('equal', []);
  Object.assign(answer.data.cluster.nodes[0], sampleSpace);
  const { nodes } = JSON.parse((await status(answer, '--json')).stdout);
  assert.partialDeepStrictEqual(nodes[0], { ...sampleSpace, agreement: null });
});

const agreed = { wrongClocks: [], otherRules: [], leftovers: null, holes: null };

test('other rules qualify the headline, and change neither verdict nor exit code', async () => {
  const answer = report('equal', []);
  const agreement = { ...agreed, otherRules: ['node-2'] };
  Object.assign(answer.data.cluster.nodes[0], { agreement });
  const { code, stdout } = await status(answer);
  assert.equal(code, 0);
  assert.match(stdout, /^equal: all 2 replicas have the same root, but node-1 and node-2 do not have the same rules/);
  assert.match(stdout, /\n\nnode-1 and node-2 do not have the same rules .*\n$/);
  const { verdict, nodes } = JSON.parse((await status(answer, '--json')).stdout);
  assert.deepEqual([verdict, nodes[0].agreement, nodes[1].agreement], ['equal', agreement, null]);
});

test('a wrong clock is named instead of the missing response of its node', async () => {
  const answer = report('unreachable', []);
  const [first, second] = answer.data.cluster.nodes;
  Object.assign(first, { agreement: { ...agreed, wrongClocks: [{ node: 'node-2', aheadSeconds: -600 }] } });
  Object.assign(second, { state: 'alive', trouble: 'refused' });
  const { code, stdout } = await status(answer);
  assert.equal(code, 2);
  assert.match(stdout, /^unreachable: node-2 has a clock that is 10 minutes behind/);
  assert.match(stdout, /\n\nnode-2 has a clock that is 10 minutes behind the other nodes.*\n$/);
});

test('a node that accepts no messages is reported with the reason', async () => {
  const answer = report('behind', [{ a: 'node-1', b: 'node-2', state: 'behind', by: 3 }]);
  Object.assign(answer.data.cluster.nodes[0] ?? {}, { trouble: 'its disk is full' });
  const { stdout } = await status(answer);
  assert.match(stdout, /^behind: node-1 accepts no messages: its disk is full\n/);
  assert.match(stdout, /\n\nnode-1 accepts no messages: its disk is full\n/);
});

test('a dead node is reported with the command that forgets it', async () => {
  const answer = report('unreachable', []);
  assert.doesNotMatch((await status(answer)).stdout, /forget/);
  Object.assign(answer.data.cluster.nodes[1] ?? {}, { state: 'dead' });
  assert.doesNotMatch((await status(answer)).stdout, /forget/, 'only one node says so');
  answer.data.cluster.nodes.push({ ...answer.data.cluster.nodes[0], name: 'node-3' });
  assert.match((await status(answer)).stdout, /\nif node-2 is gone for good, run: grapevine forget node-2\n/);
});

test('a node with a fork is reported', async () => {
  const answer = report('forked', []);
  Object.assign(answer.data.cluster.nodes[0] ?? {}, { forks: 1 });
  const { code, stdout } = await status(answer);
  assert.equal(code, 1);
  assert.match(stdout, /\n\nnode-1 has found a log with two histories\n$/);
});

test('different versions are listed, and a release that reports none is unknown', async () => {
  const answer = report('equal', []);
  const [first, second] = answer.data.cluster.nodes;
  const release = { version: '0.2.0', commit: '0123456789ab' };
  Object.assign(first ?? {}, release);
  const bff = { kind: 'bff', name: 'web', url: 'http://a:8081', available: true, certificates: [] };
  Object.assign(answer.data.cluster, { services: [{ ...bff, ...release }] });
  const { code, stdout } = await status(answer);
  assert.equal(code, 0);
  assert.match(
    stdout,
    /\n\ndifferent versions are running:\n {2}0\.2\.0 \(0123456789ab\): node-1, web http:\/\/a:8081\n {2}unknown: node-2\n$/,
  );
  Object.assign(second ?? {}, release);
  assert.doesNotMatch((await status(answer)).stdout, /version/);
  const json = JSON.parse((await status(answer, '--json')).stdout);
  assert.deepEqual([json.nodes[1].commit, json.services[0].version], [release.commit, release.version]);
});

test('a gateway with an expired certificate and a BFF that fails its health checks are reported', async () => {
  const answer = report('equal', []);
  const service = { version: null, commit: null, certificates: [] };
  const certificates = [
    { option: 'gateway.tls', expiresAt: '2020-01-01T00:00:00.000Z' },
    { option: 'gateway.upstreamTls', expiresAt: '2999-01-01T00:00:00.000Z' },
  ];
  const services = [
    { ...service, kind: 'gateway', name: 'edge-1', url: 'http://a/metrics', available: true, certificates },
    { ...service, kind: 'bff', name: 'mobile', url: 'http://a:8082', available: false },
  ];
  Object.assign(answer.data.cluster, { services });
  const { stdout } = await status(answer);
  assert.match(
    stdout,
    /\ngateway edge-1: the certificate of gateway\.tls has expired at 2020-01-01T00:00:00\.000Z, so others refuse it\n/,
  );
  assert.match(stdout, /\nBFF http:\/\/a:8082 \(mobile\) fails the health checks of a gateway\n/);
  assert.doesNotMatch(stdout, /upstreamTls/);
});

test('--json prints complete roots and ends with the same exit code', async () => {
  const { code, stdout } = await status(report('forked', []), '--json');
  assert.equal(code, 1);
  const parsed = JSON.parse(stdout);
  assert.deepEqual(Object.keys(parsed), [
    'verdict',
    'nodes',
    'pairs',
    'services',
    'processes',
    'proof',
    'problems',
    'severity',
  ]);
  assert.equal(parsed.nodes[0].root, root);
});

test('exit code 2 for an unreachable cluster, 1 for a rejected request', async () => {
  const errors = [{ message: 'No node answers.', extensions: { code: 'UNAVAILABLE' } }];
  const { code, stderr } = await status({ errors });
  assert.equal(code, 2);
  assert.match(stderr, /^grapevine: No node answers\. Try again in a moment\. \[UNAVAILABLE\]\n$/);
  await using gateway = await fakeGateway((_request, response) =>
    sendProblem(response, 401, 'UNAUTHENTICATED', 'The token has expired.'),
  );
  const refused = await runCommand(['status', ...gateway.target]);
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, /\[UNAUTHENTICATED\]\n$/);
});

test('a response with an unexpected shape is an error', async () => {
  assert.match(
    (await status({ data: { cluster: null } })).stderr,
    /the response of the web API: cluster: .*UPSTREAM_FAILED/,
  );
  await using page = await fakeGateway((_request, response) => response.end('<html>'));
  const { code, stderr } = await runCommand(['status', ...page.target]);
  assert.equal(code, 1);
  assert.match(stderr, /is it a Grapevine gateway\?/);
});

test('--watch prints changes of the verdict, continues while the cluster is unreachable, and ends at Ctrl-C with the last verdict', async () => {
  const verdicts = ['equal', 'equal', 'behind', undefined, 'forked'];
  let requests = 0;
  await using gateway = await gatewayOf((_request, response) => {
    const verdict = verdicts[Math.min(requests++, verdicts.length - 1)];
    if (verdict === undefined) sendProblem(response, 503, 'UNAVAILABLE', 'No node responds.');
    else sendJson(response, 200, report(verdict, []));
  });
  const { code, stdout } = await runCommand(['status', '--watch', '0.1', ...gateway.target], {
    stopAfter: (text) => text.includes('forked'),
  });
  assert.equal(code, 1);
  assert.match(stdout, /^\S+Z equal: .*\n\S+Z behind: .*\n\S+Z unreachable: .*No node responds.*\n\S+Z forked: .*\n$/);
  const json = await runCommand(['status', '--watch', '0.1', '--json', ...gateway.target], {
    stopAfter: (text) => text.split('\n').length > 2,
  });
  assert.deepEqual(
    json.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).verdict),
    ['forked', 'forked'],
  );
});

test('--watch ends at a rejected request, and rejects invalid intervals', async () => {
  await using gateway = await fakeGateway((_request, response) =>
    sendProblem(response, 403, 'FORBIDDEN', 'The scope cluster:read is missing.'),
  );
  assert.equal((await runCommand(['status', '--watch', ...gateway.target])).code, 1);
  for (const seconds of ['0', '-1', 'often', '4000']) {
    const { code, stderr } = await runCommand(['status', `--watch=${seconds}`, ...gateway.target]);
    assert.equal(code, 64);
    assert.match(stderr, /expected 0.1 to 3600 seconds/);
  }
});

test('errors of a proxy mean unreachable, and --watch outlasts them and rate limits', async () => {
  const failures = [
    (response) => response.writeHead(502).end('<h1>Bad Gateway</h1>'),
    (response) => sendJson(response, 503, { message: 'no healthy upstream' }),
  ];
  for (const fail of failures) {
    await using down = await fakeGateway((_request, response) => fail(response));
    assert.equal((await runCommand(['status', ...down.target])).code, 2);
  }
  failures.push((response) => sendProblem(response, 429, 'RATE_LIMITED', 'Too many.\u001b[2J'));
  await using gateway = await gatewayOf((_request, response) =>
    failures.length > 0 ? failures.shift()(response) : sendJson(response, 200, report('equal', [])),
  );
  const { code, stdout } = await runCommand(['status', '--watch', '0.1', ...gateway.target], {
    stopAfter: (text) => text.includes('equal'),
  });
  assert.equal(code, 0);
  assert.match(stdout, /Too many\.\\u001b/);
});

test('a name that the server reports cannot control the terminal', async () => {
  const name = 'node-1\u001b[2J';
  const answer = report('behind', [{ a: name, b: 'node-2', state: 'behind', by: 1 }]);
  Object.assign(answer.data.cluster.nodes[0], {
    name,
    trouble: 'The disk is full.',
    catchUp: { from: 'node-2', entries: 1, of: 2, bytesPerSecond: 1 },
    damage: { records: 1, lastFoundAt: '2026-01-31T12:00:00.000Z' },
  });
  const { stdout } = await status(answer);
  assert.match(stdout, /^behind: /);
  assert.ok(!stdout.includes('\u001b'), JSON.stringify(stdout));
});

const healthyGateway = () => gatewayOf((_request, response) => sendJson(response, 200, report('equal', [])), signers());

test('if its gateway fails, status asks another one of the same deployment, and names the first', async () => {
  await using broken = await fakeGateway((_request, response) => response.destroy());
  await using sound = await healthyGateway();
  const check = (urls, ...options) => {
    const env = { GRAPEVINE_URL: broken.url, GRAPEVINE_TOKEN: 't', GRAPEVINE_GATEWAYS: urls.join(' ') };
    return runCommand(['status', ...options], { env });
  };
  assert.equal((await check([sound.url])).code, 2);
  assert.equal((await check([broken.url, sound.url], '--url', broken.url)).code, 2);
  assert.deepEqual(sound.requests, []);
  const { stdout } = await check([broken.url, sound.url]);
  assert.match(stdout, new RegExp(`^equal: .* but the gateway at ${broken.url} has failed this command`));
});

test('a gateway that never responds is a problem, although another one does', async () => {
  await using silent = await fakeGateway(() => {});
  await using sound = await healthyGateway();
  const env = { GRAPEVINE_URL: silent.url, GRAPEVINE_TOKEN: 't', GRAPEVINE_GATEWAYS: `${silent.url} ${sound.url}` };
  const { stdout } = await runCommand(['status'], { env });
  assert.match(stdout, new RegExp(`^equal: .* but the gateway at ${silent.url} has failed this command`));
});

test('a second process with the name of a node fails the check, although the replicas agree', async () => {
  await using gateway = await gatewayOf(({ body }, response) => {
    const { cluster } = report('equal', []).data;
    const contestedNames = body.query.includes('contestedNames') ? ['node-2'] : undefined;
    sendJson(response, 200, { data: { cluster: { ...cluster, contestedNames } } });
  }, signers());
  const { code, stdout } = await runCommand(['status', '--check', ...gateway.target]);
  assert.match(stdout, /^equal: .* but two running processes use the name node-2\n/);
  assert.match(stdout, /runbooks\.md#grapevinenameconflict/);
  assert.equal(code, 1);
});

test('if no node responds, status still names what is wrong with the hosts', async () => {
  const rejectedFiles = [{ host: 'a', path: 'tls.key', flaw: 'empty' }];
  const hosts = { observer: 'a', unchecked: [], notes: [], silences: [], differences: [], rejectedFiles };
  const failure = { errors: [{ message: 'No node responds.', extensions: { code: 'UNAVAILABLE' } }] };
  await using gateway = await gatewayOf(({ body }, response) =>
    sendJson(response, 200, body.query.includes('nodes') ? failure : { data: { cluster: { processes: [], hosts } } }),
  );
  const { code, stdout } = await runCommand(['status', ...gateway.target]);
  assert.equal(code, 2);
  assert.match(stdout, /^unreachable: tls.key is empty on host a.* No node responds/);
});
