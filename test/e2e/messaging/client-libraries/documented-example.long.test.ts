/** The JavaScript examples of the guides to the library and to GraphQL, run as they are printed. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlocks } from '../../../fixtures/code-blocks.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { MobileClient } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
const sections = [
  'docs/messaging/client.md#connect-a-client',
  'docs/messaging/publish-and-read.md#messages-and-their-history',
  'docs/messaging/graphql.md#graphql-subscriptions',
];
const examples = sections.flatMap((section) => codeBlocks(section, 'js'));

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 1 }), stopCluster);
});

interface Run {
  readonly child: ChildProcess;
  printed: string;
}

/** The example whose first import is `library`. */
function exampleOf(library: string): string {
  return (
    examples.find((code) => /from '(.*)'/.exec(code)?.[1] === library) ?? assert.fail(`no example imports ${library}`)
  );
}

/** Runs `code` in a process of its own, which prints the messages. */
async function start(code: string, token = cluster.tokens.web): Promise<Run> {
  // Below the project, where the example finds its library.
  const directory = join(root, 'test/output');
  await mkdir(directory, { recursive: true });
  const file = join(directory, `example-${process.pid}-${Math.random()}.mjs`);
  resources.defer(() => rm(file, { force: true }));
  const settings = { GATEWAY: cluster.gateway, TOKEN: token };
  const constants = Object.entries(settings).map(([name, value]) => `const ${name} = ${JSON.stringify(value)};`);
  const show = 'const show = (message) => console.log(message.body ?? message);';
  await writeFile(file, [...constants, show, code].join('\n'));
  const child = spawn(process.execPath, [file], { stdio: ['ignore', 'pipe', 'pipe'] });
  resources.defer(() => void child.kill());
  const run: Run = { child, printed: '' };
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (run.printed += String(text)));
  return run;
}

const follow = (topic: string, token?: string): Promise<Run> =>
  start(`${exampleOf('graphql-ws')}\nawait follow(${JSON.stringify(topic)});`, token);

test('the client library publishes, and shows what others publish', async () => {
  // Users install the package. Its own test does the same; here, the sources take its place.
  const sources = '@grapevine/client/connect.ts';
  const run = await start(exampleOf('grapevine/client').replace('grapevine/client', sources));
  const client = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  await until('a message shows', async () => {
    await client.publish({ topic: 'orders/eu', body: 'from somebody else' });
    return run.printed.includes('from somebody else');
  });
  assert.equal(run.child.exitCode, null);
});

test('the examples of pages, binary bodies and counts show what their comments say', async () => {
  const chosen = examples.filter((code) => /grapevine\.(message|count)\(/.test(code));
  const expected = [...chosen.join('').matchAll(/^show\(.*\/\/ (.*)$/gm)].map(([, comment]) => comment);
  assert.equal(expected.length, 4);
  const connecting = `import { connect } from '@grapevine/client/connect.ts';
    const grapevine = connect({ url: GATEWAY, token: TOKEN });`;
  const run = await start([connecting, ...chosen.map((code) => `{ ${code} }`)].join('\n'));
  await once(run.child, 'close');
  assert.deepEqual(run.printed.trimEnd().split('\n'), expected);
});

test('the subscription example shows messages, also after the connection was lost', async () => {
  const run = await follow('news');
  const client = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  let sent = 0;
  await until('a message shows', async () => {
    await client.publish({ topic: 'news', body: `early ${sent++}` });
    return run.printed.includes('early');
  });
  process.kill((await cluster.process('bff-web')).pid, 'SIGKILL');
  await client.publish({ topic: 'news', body: 'meanwhile' });
  await until('the message of the meantime shows', () => run.printed.includes('meanwhile'), 90_000);
  assert.equal(run.child.exitCode, null);
});

test('the subscription example ends with the reason when a retry cannot help', async () => {
  const refused = [
    [await follow('a b'), 'Expected 1 to 200 characters'],
    [await follow('news', 'nonsense'), 'UNAUTHENTICATED: The token'],
  ] as const;
  for (const [run, reason] of refused) {
    await until('the example ends', () => run.child.exitCode !== null, 60_000);
    assert.match(run.printed, new RegExp(reason));
  }
});
