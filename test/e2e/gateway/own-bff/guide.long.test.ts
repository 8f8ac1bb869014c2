/** docs/how-to/custom-bff.md and its programs, on free ports, for callers with a token, an API key and a cookie. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { parse } from 'yaml';
import { root } from '../../../../tools/runner/test-files.ts';
import { manualText } from '../../../fixtures/code-blocks.ts';
import { CookieJar } from '../../../fixtures/cookie-jar.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { startOpenIdProvider } from '../../../fixtures/servers/openid-provider.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { tokenOf } from '../../auth/revocation/credentials.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';
import { Shell } from '../../start/readme/shell.ts';
import { masked, snippetsOf } from '../../start/readme/snippets.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const page = manualText('docs/how-to/custom-bff.md#call-grapevine-as-the-caller');
const example = (name) => readFile(join(root, 'docs/examples/own-bff', name), 'utf8');
const scopeFor = (room) => `messages:read:rooms/${room} messages:post:rooms/${room}`;
/** What each program has printed. */
const printed = {};
let cluster: Cluster;
let directory: string;

/** Users install the package; here, its sources take its place. */
async function startProgram(name, environment) {
  const server = pathToFileURL(join(root, 'bin/package/server.ts')).href;
  await writeFile(join(directory, name), (await example(name)).replace('grapevine/server', server));
  const child = spawn(process.execPath, [name], { cwd: directory, env: { ...process.env, ...environment } });
  resources.defer(() => void child.kill());
  printed[name] = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (printed[name] += String(text)));
  await until(`${name} prints something`, () => printed[name] !== '', 120_000);
  assert.match(printed[name], /listens on port/);
}

before(async () => {
  directory = resources.use(await temporaryFolder()).path;
  await writeFile(join(directory, 'package.json'), '{"type": "module"}');
  await symlink(join(root, 'node_modules'), join(directory, 'node_modules'));
  const [basePort, bffPort, usersPort] = [await freeBasePort(1), await lastingPort(), await lastingPort()];
  const GATEWAY = `http://127.0.0.1:${basePort}`;
  await startProgram('users.js', { PORT: usersPort });
  await startProgram('bff.js', { PORT: bffPort, GATEWAY, USERS: `http://127.0.0.1:${usersPort}` });
  const provider = resources.use(await startOpenIdProvider(GATEWAY));
  const id = { issuer: provider.url, audience: 'chat', claims: { everyone: scopeFor('cookie').split(' ') } };
  const { gateway } = parse((await example('grapevine.yaml')).replace('3000', String(bffPort)));
  const config = join(directory, 'grapevine.yaml');
  await writeFile(
    config,
    JSON.stringify({ gateway: { ...gateway, auth: { issuers: { id }, signIn: provider.signIn } } }),
  );
  const options = { dataDir: join(directory, 'data'), single: true, nodes: 1, basePort, config };
  cluster = resources.adopt(await startCluster(options), stopCluster);
});

const ask = (headers, query) => request(`${cluster.gateway}/shop/graphql`, { headers, json: { query } });
const bearer = async (subject, room) => ({
  authorization: `Bearer ${await tokenOf(cluster.dataDir, subject, { scope: scopeFor(room) })}`,
});
const say = (headers, room) => ask(headers, `mutation { say(room: "${room}", text: "in ${room}") }`);
const read = async (headers, room) =>
  (await ask(headers, `{ room(name: "${room}") { text authorName } }`)).body.data?.room;

test('the page shows the files of the example, and its commands print what it shows', async () => {
  for (const name of ['grapevine.yaml', 'bff.js']) assert.ok(page.includes(await example(name)), name);
  const environment = { ...process.env, GRAPEVINE_DATA_DIR: cluster.dataDir };
  const shell = resources.adopt(new Shell(directory, environment), (one) => one.end());
  await shell.run(`npx() { shift; ${process.execPath} ${join(root, 'bin/grapevine.js')} "$@"; }`);
  const snippets = snippetsOf(page.replaceAll('http://127.0.0.1:8080', cluster.gateway));
  assert.equal(snippets.length, 2);
  for (const { commands, output } of snippets) assert.equal(masked(await shell.run(commands)), masked(output));
});

test('the names of a page take one request', async () => {
  const callers = await Promise.all(['ada', 'grace', 'ada', 'guest'].map((name) => bearer(name, 'names')));
  for (const headers of callers) await say(headers, 'names');
  printed['users.js'] = '';
  const names = (await read(callers[0], 'names')).map(({ authorName }) => authorName);
  assert.deepEqual(names, ['Ada Lovelace', 'Grace Hopper', 'Ada Lovelace', null]);
  assert.equal(await until(() => printed['users.js'] || undefined), 'Asked for ada, grace, guest.\n');
});

test('callers with a token, an API key and a cookie see only their own rooms, and nothing once revoked', async () => {
  const target = ['--data-dir', cluster.dataDir];
  const key = await grapevine('api-key', '--subject', 'by-key', '--scope', scopeFor('key'), ...target);
  const jar = new CookieJar(cluster.gateway);
  await jar.signIn('carl');
  const callers = {
    token: { subject: 'by-token', headers: await bearer('by-token', 'token') },
    key: { subject: 'by-key', headers: { 'x-api-key': key.stdout.trim() } },
    cookie: {
      subject: 'id:carl',
      headers: { cookie: jar.header, 'grapevine-session': 'any', origin: cluster.gateway },
    },
  };
  await until('the gateway has the key', async () => (await read(callers.key.headers, 'key')) !== undefined);
  for (const [room, { headers }] of Object.entries(callers)) assert.equal(errorOf(await say(headers, room)), undefined);
  for (const [own, { headers }] of Object.entries(callers)) {
    for (const room of Object.keys(callers)) {
      assert.deepEqual(await read(headers, room), room === own ? [{ text: `in ${room}`, authorName: null }] : []);
      if (room !== own) assert.equal(errorOf(await say(headers, room))?.code, 'FORBIDDEN');
    }
  }
  for (const [room, { subject, headers }] of Object.entries(callers)) {
    const json = { subject };
    const revoked = await request(`${cluster.gateway}/mobile/v1/revocations`, { token: cluster.tokens.operator, json });
    assert.equal(revoked.status, 200);
    await until(`${subject} is refused`, async () => (await ask(headers, '{ __typename }')).status === 401);
    assert.equal(await read(headers, room), undefined);
  }
});
