import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { connect, JobRejected } from '@grapevine/client/connect.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { runCommand } from '../../../../cli/src/commands/command.fixture.ts';
import { thisMachine } from '../../../../cli/src/load/report/machine.ts';
import { runLoad } from '../../../../cli/src/load/run-load.ts';
import { fairWeather } from '../../../../cli/src/load/target/proxy-network.ts';
import { everyProcess, metricsPage } from '../../../../tools/docs/metrics-page.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { exposedLabels } from '../../../deploy/exposition.ts';
import { alertExpressions, dashboardExpressions, unknownNames } from '../../../deploy/expressions.ts';
import { codeBlock } from '../../../fixtures/code-blocks.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { grapevine } from '../../command.ts';
import { scrape } from '../../metrics.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';
import { startBrowser } from '../console/browser.ts';
import { ConsolePage } from '../console/console-page.ts';
import { type ProxiedTarget, startProxiedTarget } from './proxied-target.ts';

const command = join(root, 'bin/grapevine.js');

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let target: ProxiedTarget;
let out: string;

before(async () => {
  out = resources.use(await temporaryFolder()).path;
  target = resources.use(await startProxiedTarget(await everyProcess()));
});

/** Runs the command against the cluster, with nothing but its URL and a token. */
function spawnLoad(...args: readonly string[]) {
  const { url, tokens } = target;
  const child = spawn(process.execPath, [command, 'load', '--target', url, '--out', out, ...args], {
    env: { ...process.env, GRAPEVINE_TOKEN: tokens.operator },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const ended = new Promise<number | null>((done) => child.once('close', (code) => done(code)));
  return { child, ended };
}

async function writtenReport(): Promise<{
  checks: { passed: boolean }[];
  thresholds: { met: boolean }[];
  interrupted: boolean;
}> {
  return JSON.parse(await readFile(join(out, 'load-report.json'), 'utf8'));
}

test('a mixed load while a node is killed: what was acknowledged is there, once, and the report says what was done', async () => {
  const options = {
    scenario: 'mixed',
    loop: { kind: 'open', rate: 40 },
    seconds: 5,
    chaos: ['kill'],
    maxP99Ms: undefined,
    // How many requests a busy machine fails is not what is tested.
    maxErrorRate: 1,
  } as const;
  const quiet = { onProgress: () => {}, onEvent: () => {} };
  const run = { options, profile: {}, target, machine: thisMachine(process.version), random: systemRandom };
  const report = await runLoad({ ...run, ...quiet }, new AbortController().signal);
  for (const { name, passed, found } of report.checks) assert.equal(passed, true, `${name}: ${found}`);
  assert.equal(report.passed, true);
  assert.match(report.faults[0]?.what ?? '', /^node-/);
  assert.ok(report.requests.some(({ name, succeeded }) => name === 'mobile publish' && succeeded > 0));
  assert.ok(report.requests.some(({ name, succeeded }) => name === 'web page' && succeeded > 0));
  assert.ok(report.convergence.some(({ ms }) => ms !== null));
  const inSlices = report.slices.reduce((sum, { succeeded }) => sum + succeeded, 0);
  assert.equal(inSlices, report.succeeded);
});

test('what alerts, dashboard and docs say of metrics is what the processes expose', async () => {
  const { cluster } = target;
  // What happens seldom has no series before it has happened.
  assert.equal((await request(`${target.url}/mobile/v1/topics`)).status, 401);
  const query = '{ cluster { compare(a: "nobody", b: "node-1") { verdict } } }';
  const failed = await request(`${target.url}/web/graphql`, { token: target.tokens.operator, json: { query } });
  assert.match(JSON.stringify(failed.body), /NOT_FOUND/);
  // The node itself, not the proxy in front of it.
  const port = (await cluster.process('node-1')).udp?.split(':')[1];
  const socket = createSocket('udp4');
  const texts = await until('the node has counted what it dropped', async () => {
    // Datagrams may get lost.
    socket.send('no datagram of ours', Number(port), '127.0.0.1');
    const scraped = await scrape(cluster);
    return scraped.get('node-1')?.includes('grapevine_datagrams_dropped_total{') === true && scraped;
  }).finally(() => socket.close());
  const exposed = exposedLabels([...texts.values()]);
  const expressions = [...alertExpressions(), ...dashboardExpressions()];
  const unknown = expressions.flatMap((one) => unknownNames(one, exposed).map((name) => `${one.place}: ${name}`));
  assert.deepEqual(unknown, []);
  const written = await readFile(join(root, 'docs/reference/metrics.md'), 'utf8');
  assert.ok(written === metricsPage(texts), 'docs/reference/metrics.md is out of date; run: node tools/docs/main.ts');
});

test('a threshold that is missed ends the command with 1, whatever else is well', async () => {
  const { child, ended } = spawnLoad(
    '--duration',
    '1s',
    '--connections',
    '2',
    '--max-p99',
    '0.001',
    '--max-error-rate',
    '1',
  );
  const [printed, code] = await Promise.all([text(child.stdout), ended]);
  assert.equal(code, 1, printed);
  assert.match(printed, /^✘ p99 in milliseconds: /m);
  const { checks, thresholds } = await writtenReport();
  assert.deepEqual(
    checks.map(({ passed }) => passed),
    [true, true, true],
  );
  assert.deepEqual(
    thresholds.map(({ met }) => met),
    [true, false],
  );
  assert.match(await readFile(join(out, 'load-report.html'), 'utf8'), /<svg/);
});

/** Runs a short load in this process. How many requests a busy machine fails is not what is tested. */
async function shortLoad(...args: readonly string[]) {
  const flags = ['--rate=20', '--duration=1s', '--max-error-rate=1', '--out', out];
  const { code, stdout, stderr } = await runCommand(['load', ...flags, ...args]);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}

async function endUserToken(scope: string): Promise<string> {
  return (await runCommand(['token', '--data-dir', target.dataDir, '--scope', scope])).stdout.trim();
}

test('end users send the messages and jobs of a profile, and subscribe', async () => {
  const profile = join(out, 'profile.json');
  const topics = [{ name: 'shop/$RUN', count: 2 }];
  await writeFile(profile, JSON.stringify({ mix: { 'web publish': 1, job: 1 }, sizes: [{ bytes: 3_000 }], topics }));
  const live = ['--scenario=live', '--subscribers=3'];
  const printed = await shortLoad('--data-dir', target.dataDir, '--users=5', '--profile', profile, ...live);
  assert.match(printed, /^✔ every subscriber gets every message once: /m);
  assert.match(printed, /^✔ every acknowledged job is done: ([1-9]\d*) of \1,/m);
  const query = '{ topics(first: 100) { edges { node { name } } } }';
  const { body } = await request(`${target.url}/web/graphql`, { token: target.tokens.operator, json: { query } });
  const sent = [];
  for (const { node } of body.data.topics.edges.filter((edge) => edge.node.name.startsWith('shop/'))) {
    const path = `/mobile/v1/topics/${encodeURIComponent(node.name)}/messages`;
    sent.push(...(await request(`${target.url}${path}`, { token: target.tokens.operator })).body.items);
  }
  assert.ok(sent.some((message) => message.body.length === 3_000));
  assert.ok(sent.every(({ author }) => author.startsWith('load-user-')));
  assert.ok(new Set(sent.map(({ author }) => author)).size > 1);
});

test("the manual's profile reaches an application's worker, and its failures and its absence are reported", async (t) => {
  const profile = join(out, 'questions.yaml');
  await writeFile(profile, codeBlock('docs/how-to/load-testing.md', 'yaml', 'questions.jsonl'));
  await writeFile(join(out, 'questions.jsonl'), '{"text": "Why?"}\n');
  const grapevine = connect({ url: target.url, token: target.tokens.operator });
  const stop = new AbortController();
  const seen = new Map();
  const answer = ({ id, body }) => {
    if (body.text === undefined) throw new JobRejected('no text');
    seen.set(id, body.text);
    return 'Because.';
  };
  const working = grapevine.queue('questions').work(answer, { concurrency: 10, signal: stop.signal, onError() {} });
  // Later tests expect a cluster without problems.
  t.after(async () => {
    stop.abort();
    await working;
    await Promise.allSettled(['questions', 'deserted'].map((name) => grapevine.queue(name).remove()));
    await grapevine.close();
  });
  const flags = ['--data-dir', target.dataDir, '--profile', profile];
  const printed = await shortLoad(...flags, '--users=3');
  assert.match(printed, /^✔ every job of questions has a result: ([1-9]\d*) of \1; from add to result p50 \d/m);
  assert.ok((await writtenReport()).checks.some(({ latencyMs }) => latencyMs?.p99 > 0));
  assert.deepEqual(new Set(seen.values()), new Set(['Why?']));
  assert.equal(
    await grapevine
      .queue('questions')
      .job([...seen.keys()].at(-1))
      .result(),
    'Because.',
  );

  const load = () => runCommand(['load', ...flags, '--rate=40', '--duration=1s', '--out', out]);
  await writeFile(join(out, 'questions.jsonl'), '{}\n');
  await writeFile(profile, 'bodies: questions.jsonl\nqueue: {name: questions}\nmix: {job: 1, web publish: 1}');
  const rejected = await load();
  assert.equal(rejected.code, 1, rejected.stderr);
  assert.match(rejected.stdout, /^✘ every job of questions has a result: 0 of (\d+); \1 failed, .*no text/m);
  assert.match(rejected.stdout, /^✔ no acknowledged message is lost: /m);
  await writeFile(profile, 'queue: {name: deserted, waitSeconds: 1}');
  assert.match((await load()).stderr, /no worker of deserted has taken the first job within 1 s/);

  const queue = { name: 'deserted', topic: 'deserted', waitSeconds: 5 };
  const options = { scenario: 'jobs', loop: { kind: 'open', rate: 1 }, seconds: 1 };
  const run = { options, profile: { queue }, target, random: systemRandom, onEvent() {} };
  await assert.rejects(runLoad(run, AbortSignal.abort()), /before the interruption: .* stays in the queue/);
});

test('checks that had nothing to check say so', async () => {
  const profile = join(out, 'reads.json');
  await writeFile(profile, JSON.stringify({ mix: { 'web page': 1_000_000, job: 1e-9, increase: 1e-9 } }));
  const live = ['--scenario=live', '--subscribers=1'];
  const printed = await shortLoad('--data-dir', target.dataDir, '--profile', profile, ...live);
  for (const subject of ['subscriber', 'acknowledged job', 'counter']) {
    assert.match(printed, new RegExp(`^– every ${subject} .*: nothing to check: `, 'm'));
  }
});

test('end users increase counters, which end at their numbers of successes', async () => {
  const printed = await shortLoad('--data-dir', target.dataDir, '--users=3', '--scenario=counters');
  assert.match(printed, /^✔ every counter equals its successful increases: ((\d+) of \2[,;] ){5}\d+ conflicts$/m);
});

test("a ramp with an end user's token, which is limited to some topics, reports the capacity", async () => {
  const token = await endUserToken('messages:read:rooms/* messages:post:rooms/*');
  const printed = await shortLoad('--target', target.url, '--token', token, '--ramp=30', '--max-p99=600000');
  assert.match(printed, /^Capacity: at least 30 requests\/s/m);
  assert.match(printed, /^– all roots are equal: not checked: the token lacks the scope cluster:read$/m);
  assert.match(printed, /^✔ no acknowledged message is lost: /m);
  assert.doesNotMatch(printed, /FORBIDDEN/);
});

test("the manual's scripts for k6 fail when their queries do", async () => {
  const mayNotRead = await endUserToken('messages:post:load/*');
  for (const script of ['graphql.js', 'web-sockets.js']) {
    /** Whether the threshold on the checks was crossed. Those on latencies depend on the machine. */
    const hasFailed = async (token: string) => {
      const file = join(out, 'k6.json');
      const env = { ...process.env, GATEWAY: target.url, TOKEN: token, SECONDS: '1', RATE: '5', USERS: '1' };
      const flags = ['--no-usage-report', '--address=', '--summary-export', file];
      const k6 = spawn('k6', ['run', ...flags, join(root, 'docs/examples/k6', script)], { env, stdio: 'ignore' });
      const [code] = await once(k6, 'close');
      const { thresholds, passes, fails } = JSON.parse(await readFile(file, 'utf8')).metrics.checks;
      assert.ok(passes + fails > 0);
      const [isCrossed] = Object.values(thresholds);
      if (isCrossed) assert.notEqual(code, 0);
      return isCrossed;
    };
    assert.deepEqual([await hasFailed(target.tokens.web), await hasFailed(mayNotRead)], [false, true], script);
  }
});

test('the load starts a cluster without pushes, which loses nothing while datagrams are dropped', async () => {
  const printed = await shortLoad('--no-push', '--chaos=drop', '--duration=3s');
  assert.match(printed, /on 3 nodes without pushes/);
  assert.match(printed, / s: drop datagrams$/m);
  assert.match(printed, /^✔ all roots are equal: .*\n✔ no acknowledged message is lost: /m);
});

test('Ctrl-C ends the load, and what was seen until then is checked and reported', async () => {
  const { child, ended } = spawnLoad('--duration', '10m', '--rate', '50');
  const messages: string[] = [];
  child.stderr.on('data', (chunk: Buffer) => messages.push(chunk.toString()));
  await until('the load is on', () => messages.join('').includes('load on '), 60_000);
  child.kill('SIGINT');
  const [printed, code] = await Promise.all([text(child.stdout), ended]);
  assert.equal(code, 130, `${printed}${messages.join('')}`);
  const { checks, interrupted } = await writtenReport();
  assert.equal(interrupted, true);
  assert.ok(checks.every(({ passed }) => passed));
});

test('status and the console say who lacks what while no datagram arrives, which is no failure, and that all is well afterwards', async () => {
  const { cluster, network } = target;
  assert.ok(network !== undefined);
  const status = () => grapevine('status', '--data-dir', cluster.dataDir);
  await using browser = await startBrowser();
  const screen = await ConsolePage.open(browser, cluster);
  await screen.untilVerdict('equal', 'All replicas agree');
  network.weather = { ...fairWeather, loss: 1 };
  // A BFF that waits long for one node would publish at another too.
  await nodeApis(cluster)[0].publish({ messages: [{ topic: 'status', body: 'at one node alone' }] });
  const behind = await until('some are behind', async () => {
    const now = await status();
    return now.stdout.startsWith('behind: ') && now;
  });
  assert.equal(behind.ending, 0);
  // More than the one message, when the owner of a queue claims its group again.
  assert.match(behind.stdout, /^node-\d (lacks|and node-\d lack) [1-9]\d* of /m);
  await screen.untilVerdict('trouble', 'gossip does not arrive');
  await screen.page
    .getByText(/lacks messages .* and is not catching up/)
    .first()
    .waitFor();
  await screen.picture('behind');
  network.weather = fairWeather;
  await screen.untilVerdict('equal', 'All replicas agree');
  await untilRootsEqual(nodeApis(cluster), 60_000);
  const equal = await status();
  assert.deepEqual([equal.ending, equal.stdout.split(':')[0]], [0, 'equal']);
});
