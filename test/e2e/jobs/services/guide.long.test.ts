/** The examples of the guides to gRPC and to jobs, run as they are printed. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { root } from '../../../../tools/runner/test-files.ts';
import { codeBlock, manualText } from '../../../fixtures/code-blocks.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { MobileClient } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { runRecipe } from '../../recipes.ts';
import { Shell } from '../../start/readme/shell.ts';
import { masked, snippetsOf } from '../../start/readme/snippets.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const page = manualText(
  'docs/messaging/grpc.md',
  'docs/how-to/grpc-clients.md#grpc-from-typescript',
  'docs/how-to/grpc-clients.md#grpc-from-python',
);
let cluster: Cluster;
let environment: Readonly<Record<string, string | undefined>>;
let directory: string;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 1 }), stopCluster);
  directory = resources.use(await temporaryFolder()).path;
  // A project of its own, with the packages that the page tells users to install.
  await writeFile(join(directory, 'package.json'), '{"type": "module"}');
  await symlink(join(root, 'node_modules'), join(directory, 'node_modules'));
  environment = {
    ...process.env,
    PATH: `${join(root, 'node_modules/.bin')}:${process.env['PATH']}`,
    GATEWAY: cluster.gateway,
    TOKEN: await tokenOf(dataDir, 'shop', { scope: /--subject shop --scope '(.*?)'/.exec(page)[1] }),
    SCHEMA: join(root, 'bff-service/proto'),
    GRAPEVINE_DATA_DIR: dataDir,
  };
});

/** Returns the variables for a worker, with a token that has the scopes which `text` names for its group. */
async function asWorker(group: string, text: string) {
  const scope = `queues:work:${group} messages:read:${group}`;
  assert.ok(text.includes(scope), scope);
  return { ...environment, TOKEN: await tokenOf(cluster.dataDir, 'worker', { scope }) };
}

/** The program in this language, as a file. */
async function programIn(language: string, name: string): Promise<string> {
  const [, code = assert.fail(`no example in ${language}`)] =
    new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(page) ?? [];
  await writeFile(join(directory, name), code);
  return name;
}

test('commands print what the page shows, and generate the code for the programs', async () => {
  const snippets = snippetsOf(page);
  assert.equal(snippets.length, 4);
  const shell = resources.adopt(new Shell(directory, environment), (one) => one.end());
  for (const { commands, output } of snippets) {
    const printed = await shell.run(commands);
    if (output !== undefined) assert.equal(masked(printed), masked(output), commands);
  }
});

test('the TypeScript program shows all stored orders and new ones, also after the service was restarted', async () => {
  const client = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  const stored = Array.from({ length: 150 }, (_, i) => `stored ${i}`);
  for (const body of stored) await client.publish({ topic: 'orders/eu', body });
  const child = spawn(process.execPath, [await programIn('ts', 'orders.ts')], {
    cwd: directory,
    env: environment,
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  resources.defer(() => void child.kill());
  let printed = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (printed += String(text)));
  await until('the program shows its own order', () => printed.includes('2 more'));
  assert.deepEqual(printed.match(/stored \d+/g), stored);
  await client.publish({ topic: 'orders/eu', body: 'from a phone' });
  await until('it shows the order of a phone', () => printed.includes('from a phone'));
  process.kill((await cluster.process('bff-service')).pid, 'SIGKILL');
  await client.publish({ topic: 'orders/eu', body: 'meanwhile' });
  await until('it shows the order of the meantime', () => printed.includes('meanwhile'), 90_000);
  assert.equal(printed.split('from a phone').length, 2, `once: ${printed}`);
});

test('the Python program publishes by a stream', async () => {
  const shell = resources.adopt(new Shell(directory, environment), (one) => one.end());
  // Debian's, because its packages are not visible to others.
  assert.equal(
    (await shell.run(`/usr/bin/python3 ${await programIn('python', 'readings.py')}`)).trim(),
    'the last one is 999',
  );
});

test('the Python worker does its jobs, and stops cleanly', async () => {
  const client = new MobileClient(cluster.gateway, cluster.tokens.mobile);
  await client.publish({ topic: 'invoices', body: 'in Python' });
  const env = { ...(await asWorker('invoices', page)), PYTHONPATH: directory };
  const child = spawn('/usr/bin/python3', [join(root, 'docs/examples/python/worker.py')], { cwd: directory, env });
  resources.defer(() => void child.kill('SIGKILL'));
  let printed = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (printed += String(text)));
  const closed = once(child, 'close');
  await until('the worker has the job', () => printed !== '');
  child.kill('SIGTERM');
  assert.deepEqual([await closed, printed], [[0, null], 'paid in Python\n']);
  const headers = { authorization: `Bearer ${cluster.tokens.operator}` };
  const group = await (await fetch(`${cluster.gateway}/mobile/v1/queues/invoices`, { headers })).json();
  assert.equal(group.depth, 0);
});

test('the worker and the commands of the guide to work queues do what it says', async () => {
  const guide = manualText(
    'docs/jobs/queues.md#work-queues',
    'docs/jobs/failures.md#dead-letters',
    'docs/jobs/failures.md#debugging-jobs',
    'docs/how-to/grpc-clients.md#jobs-in-other-languages',
  );
  const worker = codeBlock('docs/jobs/queues.md', 'js', 'throw new JobRejected');
  let printed = '';
  /** Starts a worker, and returns a function that stops it. */
  const start = async (code) => {
    // Users install the package. Its own test does the same; here, the sources take its place.
    await writeFile(join(directory, 'worker.mjs'), code.replace('grapevine/client', '@grapevine/client/connect.ts'));
    const child = spawn(process.execPath, ['worker.mjs'], { cwd: directory, env: await asWorker('invoices', code) });
    const closed = once(child, 'close');
    const stop = async () => void (child.kill() && (await closed));
    resources.defer(stop);
    for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (printed += String(text)));
    return stop;
  };
  const stopWorker = await start(worker);
  // The commands are those of an operator, and find its token in the data directory. `curl` gets that of a worker.
  const shell = resources.adopt(new Shell(directory, await asWorker('letters', guide)), (one) => one.end());
  await shell.run(`grapevine() { node ${join(root, 'bin/grapevine.js')} "$@"; }`);
  const snippets = snippetsOf(guide);
  assert.ok(snippets.length >= 6);
  for (const { commands, output } of snippets) {
    if (commands.includes('queue dead')) {
      const isDead = async (): Promise<boolean> => (await shell.run(commands)).includes('lost order');
      await until('the worker has rejected the job', isDead);
      await until('the worker has done the other job', () => printed.includes('paid order-17'));
    }
    // The guide says to correct the cause first.
    if (commands.includes('queue redrive')) {
      await stopWorker();
      await start(worker.replace(/.*throw new JobRejected.*/, ''));
    }
    const shown = await shell.run(commands);
    if (output !== undefined) assert.equal(masked(shown), masked(output), commands);
  }
  await until('the corrected worker has done the redriven job', () => printed.includes('paid lost order'), 90_000);
});

test('the settings and the scheduled jobs of the guide to work queues need only the scopes that it names', async () => {
  const guide = manualText(
    'docs/jobs/queues.md#groups',
    'docs/jobs/scheduling.md#order-and-limits',
    'docs/jobs/scheduling.md#when-a-job-runs',
  );
  const scopes = {
    accounts: 'queues:work:accounts messages:read:accounts messages:write:accounts',
    bookings: 'queues:work:bookings messages:read:bookings',
    eu: 'queues:work:eu messages:read:invoices',
    exports: 'queues:work:exports messages:read:exports messages:write:exports',
    mails: 'queues:work:mails messages:read:mails',
    invoices: 'queues:work:invoices messages:read:invoices',
  };
  const calls = [...guide.matchAll(/```js\n(await grapevine\.(\w+)\('(\w+)'.*?)\n```/gs)];
  assert.equal(calls.length, 13);
  for (const [, call, method, name] of calls) {
    const program = `import { connect } from 'grapevine/client';
      // Scopes: ${method === 'publish' ? `messages:write:${name}` : scopes[name]}
      const grapevine = connect({ url: process.env.GATEWAY, token: process.env.SERVICE });
      ${call}
      grapevine.close();`;
    await runRecipe(cluster, program);
  }
});
