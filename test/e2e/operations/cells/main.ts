/**
 * Runs the manual's commands for cells on machines that are network namespaces, and checks that the two cells are
 * separate.
 */
import assert from 'node:assert/strict';
import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { createSecureContext } from 'node:tls';
import { connect } from '@grapevine/client/connect.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { Agent, setGlobalDispatcher } from 'undici';
import { root } from '../../../../tools/runner/test-files.ts';
import { manualText } from '../../../fixtures/code-blocks.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { NodeApi } from '../../node-api.ts';
import { freshEnvironment } from '../../start/readme/npm-start.ts';
import { Shell } from '../../start/readme/shell.ts';
import { snippetsOf } from '../../start/readme/snippets.ts';
import { startBrowser } from '../console/browser.ts';
import { inNamespace } from '../several-machines/in-namespace.ts';
import { createMachines } from '../several-machines/machines.ts';
import { call, checkLiveSeparation, checkStoredSeparation, gateway, type Tenant } from './separation.ts';

const machines = ['a.example', 'b.example', 'g.example'];

if (process.argv.includes('--in-namespace')) await run();
else process.exitCode = await inNamespace(import.meta.filename);

async function run(): Promise<void> {
  await using directory = await temporaryFolder();
  const shell = await openMachines(directory.path);
  try {
    await checkCells(shell, join(directory.path, 'deployment'));
  } finally {
    // Otherwise they would still write to the directory while it is removed.
    await shell.run(`power_off ${machines.join(' ')}`).catch(() => {});
    await shell.end();
  }
}

async function openMachines(directory: string): Promise<Shell> {
  const hosts = join(directory, 'hosts');
  await mkdir(hosts);
  await createMachines(hosts, machines);
  const [, address] = /^(\S+) g\.example$/m.exec(await readFile(join(hosts, 'hosts'), 'utf8')) ?? [];
  await appendFile(join(hosts, 'hosts'), `${address} eu.example us.example\n`);
  const shell = new Shell(directory, {
    ...freshEnvironment(),
    GRAPEVINE_GATEWAY__WORKERS: '1',
    HOSTS: hosts,
    PROGRAMS: join(import.meta.dirname, '../several-machines/programs.sh'),
    UNIT: join(root, 'deploy/systemd/grapevine@.service'),
  });
  await writeFile(join(directory, 'package'), `#!/bin/sh\nexec ${root}/bin/grapevine.js "$@"\n`);
  await shell.run(`source "$PROGRAMS"; grapevine() { ${root}/bin/grapevine.js "$@"; }`);
  for (const name of machines) await shell.run(`scp package root@${name}: && ssh root@${name} npm install -g package`);
  return shell;
}

async function checkCells(shell: Shell, deployment: string): Promise<void> {
  for (const { commands } of snippetsOf(manualText('docs/how-to/scale-out.md#scale-out-with-cells')))
    await shell.run(commands);
  await trustDeployment(deployment);
  const [eu, us] = [await tenantOf(deployment, 'eu'), await tenantOf(deployment, 'us')];
  using _ = { [Symbol.dispose]: () => [eu, us].map(({ client }) => client.close()) };
  await checkLiveSeparation(eu, us);
  await checkStoredSeparation(eu, us);
  assert.deepEqual(await storedAt(deployment, 'a', 'eu'), ['of eu']);
  assert.deepEqual(await storedAt(deployment, 'b', 'us'), ['of us']);
  await assert.rejects(storedAt(deployment, 'b', 'eu'), /key that this server does not have/);
  await checkConsole(eu);
  await checkBan(shell, eu, us);
  await checkOutage(shell, eu, us);
}

/** Makes this process trust the deployment's certificates, and gives it one of them, so that it can call nodes. */
async function trustDeployment(deployment: string): Promise<void> {
  const read = (name: string) => readFile(join(deployment, 'a.example', name));
  const credentials = { ca: await read('ca.pem'), cert: await read('tls.pem'), key: await read('tls.key') };
  setGlobalDispatcher(new Agent({ allowH2: true, connect: { secureContext: createSecureContext(credentials) } }));
}

/** Both use the gateway's own name, so that only their tokens tell them apart. */
async function tenantOf(deployment: string, cell: string): Promise<Tenant> {
  const [, token = ''] = /TOKEN='(.*)'/.exec(await readFile(join(deployment, `operator-${cell}.env`), 'utf8')) ?? [];
  return { cell, token, client: connect({ url: gateway, token }) };
}

/** Returns the bodies that a node has in the topic of the checks, by asking it with the key of `cell`. */
async function storedAt(deployment: string, node: string, cell: string): Promise<readonly unknown[]> {
  const key = readIdentityKey(join(deployment, `secrets/cells/${cell}/cluster.key`), 'node-identity');
  const api = new NodeApi(node, `https://${node}.example:7101`, new IdentitySigner(key, 'node', systemClock));
  return (await api.topic('orders')).map(({ body }) => body);
}

async function checkConsole({ token }: Tenant): Promise<void> {
  await using browser = await startBrowser();
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(120_000);
  await page.goto(`https://eu.example:8443/console/#token=${token}`);
  await page.getByText('Cell eu').click();
  await page.getByRole('link', { name: 'us', exact: true }).click();
  await page.getByLabel('Operator’s token').fill(token);
  await page.getByRole('button', { name: 'Show the cluster' }).click();
  await page.getByText('These credentials belong to the cell eu, but the host name names us.').waitFor();
}

async function checkBan(shell: Shell, eu: Tenant, us: Tenant): Promise<void> {
  const adaIn = async ({ cell }: Tenant): Promise<string> =>
    (await shell.run(`grapevine token --data-dir deployment --cell ${cell} --subject ada`)).trim();
  const statusFor = async (token: string): Promise<number> =>
    (await fetch(`${gateway}/mobile/v1/topics`, { headers: { authorization: `Bearer ${token}` } })).status;
  const [banned, namesake] = [await adaIn(eu), await adaIn(us)];
  assert.equal(await statusFor(banned), 200);
  await eu.client.revoke({ subject: 'ada' });
  await until('the ban holds', async () => (await statusFor(banned)) === 401);
  assert.equal(await statusFor(namesake), 200);
}

/** Switches off the machine of one cell while the other is in use, and restarts the gateway without it. */
async function checkOutage(shell: Shell, eu: Tenant, us: Tenant): Promise<void> {
  const path = '/mobile/v1/topics/steady/messages';
  const publishIn = async (tenant: Tenant) => (await call(tenant, { path, body: { body: 'steady' } })).status;
  const serves = async (): Promise<void> => {
    assert.deepEqual([await publishIn(us), (await call(us, { path })).status], [201, 200]);
    assert.equal((await fetch(`${gateway}/healthz`)).status, 200);
  };
  const outage = shell.run('power_off a.example');
  for (let round = 0; round < 20; round++) await serves();
  await outage;
  assert.equal(await publishIn(eu), 503);
  await serves();
  await shell.run('ssh root@g.example systemctl restart grapevine@gateway');
  await until('the gateway is ready', async () => (await fetch(`${gateway}/healthz`)).ok);
  await serves();
  assert.equal(await publishIn(eu), 503);
  const status = await shell.run('source deployment/operator-us.env && grapevine status');
  assert.match(status, /^cell us: equal[\s\S]*^eu +(starting|unreachable) +eu\.example\nus \(above\) +ready/m);
}
