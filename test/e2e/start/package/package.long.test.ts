/** The packages work where their users put them: in a directory of their own, outside this repository. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { globSync, readFileSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { connect } from '@grapevine/client/connect.ts';
import { serviceIdentity } from '@grapevine/shared/contracts/edge/service-identity.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import complete from '../../../../package.json' with { type: 'json' };
import { root } from '../../../../tools/runner/test-files.ts';
import { checkLinks } from '../../../../tools/tidy/links.ts';
import { makeSourceTree } from '../../../../tools/tidy/source-tree.ts';
import { CookieJar } from '../../../fixtures/cookie-jar.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { outboxGuide } from '../../../fixtures/outbox-guide.ts';
import { startOpenIdProvider } from '../../../fixtures/servers/openid-provider.ts';
import { PostgresServer } from '../../../fixtures/servers/postgres-server.ts';
import { S3Server } from '../../../fixtures/servers/s3-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { followFirstPage } from './first-page.ts';
import { HostMachine, type HostProject } from './host-project.ts';
import { testingExamples, testRunners } from './test-runners.ts';

const node = join(root, 'node_modules/.bin/node');
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let s3: S3Server;
/** Projects with the complete package, and with the library alone. */
let project: HostProject;
let libraryProject: HostProject;
/** Creates another project with the complete package. */
let installPackage: () => Promise<HostProject>;

before(async () => {
  // First, because it sets the variables that the projects inherit.
  s3 = resources.use(await S3Server.start());
  const { path: directory } = resources.use(await temporaryFolder());
  const machine = new HostMachine(join(directory, 'cache'));
  await machine.run(root, 'npm', 'pack', '--pack-destination', directory);
  await machine.run(root, 'npm', 'run', 'pack:library', directory);
  const tarball = (name: string) => join(directory, `${name}-${complete.version}.tgz`);
  installPackage = () => machine.install(tarball('grapevine'));
  project = resources.use(await installPackage());
  libraryProject = resources.use(await machine.install(`grapevine@file:${tarball('grapevine-library')}`));
});

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

test('the tarball runs a cluster for the libraries of both packages, and leaves the host project alone', async () => {
  const packages = join(project.path, 'node_modules');
  const before = await readdir(packages, { recursive: true });
  {
    await using cluster = await project.up();
    for (const one of [project, libraryProject]) {
      assert.deepEqual(await one.publishAndRead(cluster), { body: { crates: 4 }, valid: true });
    }
    assert.match(await (await fetch(`${cluster.gateway}/mobile/v1/docs`)).text(), /\* rapidoc v\d/);
  }
  assert.deepEqual(await readdir(packages, { recursive: true }), before, 'nothing is written below node_modules');
  assert.ok(!before.includes(join('.bin', 'node')), "the host project keeps the machine's Node");
  assert.ok((await readdir(project.path)).includes('grapevine-data'));
});

test('in an empty directory, a load test with faults writes its report', async () => {
  const directory = join(project.path, 'empty');
  await mkdir(directory);
  const load = 'npx grapevine load --chaos kill --rate 20 --duration 3s --max-error-rate 1';
  await project.run('sh', '-c', `cd empty && ${load}`);
  assert.deepEqual((await readdir(directory)).sort(), ['load-report.html', 'load-report.json']);
  const { faults, checks } = JSON.parse(await readFile(join(directory, 'load-report.json'), 'utf8'));
  assert.equal(faults[0].kind, 'kill');
  assert.ok(checks.length > 0 && checks.every(({ passed }) => passed));
});

test('the package has the code that is loaded on demand: S3, PostgreSQL, JSONata and OpenID', async () => {
  const publicUrl = 'http://localhost:8080';
  await using provider = await startOpenIdProvider(publicUrl);
  await using postgres = await PostgresServer.start();
  const database = await postgres.connect();
  await database.query(`${outboxGuide.table} INSERT INTO outbox (body) VALUES ('{"total": 3}')`);
  const route = { direction: 'in', topic: 'shop', postgres: { url: postgres.url() }, jsonata: { body: 'total * 100' } };
  const config = {
    archive: { s3: { endpoint: s3.endpoint, bucket: 'test', prefix: 'package/' } },
    bridge: { routes: { shop: route } },
    gateway: { auth: { issuers: { id: { issuer: provider.url, audience: 'unused' } }, signIn: provider.signIn } },
  };
  await writeFile(join(project.path, 'grapevine.yaml'), JSON.stringify(config));
  await using cluster = await project.up('--nodes', '1', '--config', 'grapevine.yaml', '--data-dir', 'on-demand');
  const grapevine = connect({ url: cluster.gateway, token: cluster.tokens.operator });

  const { body } = await until('the row is published', async () => (await grapevine.messages('shop')).messages[0]);
  assert.equal(body, 300);

  const browser = new CookieJar(cluster.gateway, publicUrl);
  await browser.signIn('ada');
  assert.equal((await connect({ url: cluster.gateway, fetch: browser.fetch }).session.user())?.id, 'id:ada');

  // The archive takes complete blocks of 256 messages.
  await Promise.all(Array.from({ length: 256 }, () => grapevine.publish('notes', 'an archived note')));
  await until('a block is in S3', async () => (await s3.objectsWith('package/', 'an archived note')).length > 0);
});

test("the package installs the native code of the lmdb version that it contains, without anybody's install scripts", async () => {
  const manifestOf = async (path: string): Promise<Manifest> => JSON.parse(await readFile(join(root, path), 'utf8'));
  const { dependencies, optionalDependencies = {} } = await manifestOf('package.json');
  const lmdb = await manifestOf('node_modules/lmdb/package.json');
  for (const [name, version] of Object.entries(optionalDependencies)) {
    assert.equal(lmdb.optionalDependencies?.[name], version, name);
  }
  assert.equal(dependencies, undefined, 'a dependency with an install script stops pnpm');
});

test('the library installs nothing else, by the command in its README', async () => {
  const packages = join(libraryProject.path, 'node_modules');
  assert.deepEqual((await readdir(packages)).sort(), ['.package-lock.json', 'grapevine']);
  const readme = await readFile(join(packages, 'grapevine/README.md'), 'utf8');
  assert.ok(readme.includes(`npm install grapevine@file:grapevine-library-${complete.version}.tgz`));
});

test('all links and pictures in the pages of each package lead to its own files and headings', async () => {
  for (const { path } of [project, libraryProject]) {
    const directory = join(path, 'node_modules/grapevine');
    const pages = globSync('**/*.md', { cwd: directory }).map((page) => [
      page,
      readFileSync(join(directory, page), 'utf8'),
    ]);
    assert.ok(pages.length > 1);
    assert.deepEqual(checkLinks(makeSourceTree(Object.fromEntries(pages)), directory), []);
  }
});

test('the console brings the runbooks that its problems link to', async () => {
  const page = join(project.path, 'node_modules/grapevine/dist/bff-web/console/dist/runbooks.html');
  assert.match(await readFile(page, 'utf8'), /href="assets\/[^"]+\.css">.*id="grapevinenodedown"/s);
});

test('each package has the licences of the code that it bundles', async () => {
  const read = ({ path }: HostProject, file: string) =>
    readFile(join(path, 'node_modules/grapevine/dist', file), 'utf8');
  assert.match(await read(project, 'licenses.txt'), /^express [\d.]+ \(MIT\)\n\n.*?Copyright/ms);
  assert.match(
    await read(project, 'licenses.txt'),
    /^lit-html [\d.]+ \(BSD-3-Clause\)\n\nBSD.*^rapidoc [\d.]+ \(MIT\)\n\n/ms,
  );
  assert.match(await read(project, 'bff-web/console/dist/licenses.txt'), /preact/);
  assert.match(await read(libraryProject, 'licenses.txt'), /^@noble\/hashes [\d.]+ \(MIT\)\n\n.*?Copyright/ms);
});

test('each package has a bill of materials, with the packages of the console and of GraphiQL', async () => {
  const bundledIn = async ({ path }: HostProject) => {
    const { components } = JSON.parse(await readFile(join(path, 'node_modules/grapevine/dist/sbom.cdx.json'), 'utf8'));
    return components.map(({ purl }) => purl).join('\n');
  };
  const complete = await bundledIn(project);
  for (const name of ['express', 'opossum', 'preact', 'monaco-editor', 'markdown-it', 'rapidoc', 'lit']) {
    assert.match(complete, new RegExp(`^pkg:npm/${name}@\\d`, 'm'));
  }
  assert.match(await bundledIn(libraryProject), /^pkg:npm\/%40noble\/hashes@\d/m);
  assert.doesNotMatch(await bundledIn(libraryProject), /express/);
});

test('source maps lead from the bundles to the sources', async () => {
  for (const [bundle, source] of [
    ['client.js', 'client/src/connect.ts'],
    ['cli/src/main.js', 'cli/src/main.ts'],
  ]) {
    const file = join(project.path, 'node_modules/grapevine/dist', bundle);
    assert.match(await readFile(file, 'utf8'), /^\/\/# sourceMappingURL=/m);
    assert.ok(JSON.parse(await readFile(`${file}.map`, 'utf8')).sources.includes(source), source);
  }
});

test('the first page of the client guide shows its own message, and one that is published while it is open', async () => {
  await using fresh = await installPackage();
  assert.deepEqual(await followFirstPage(fresh), ['ada: Hello', 'operator: Hi, Ada']);
});

test('a copy of the chat example runs in a project with the packages that the list of examples names', async () => {
  await using fresh = await installPackage();
  const examples = await readFile(join(fresh.path, 'node_modules/grapevine/docs/how-to/examples.md'), 'utf8');
  const [, copy, packages, main] = /^(cp .*\/chat .*)\nnpm install (.*)\nnode (\S+)/m.exec(examples);
  await fresh.run('sh', '-c', copy);
  await fresh.link(...packages.split(' '));
  const port = await freeBasePort(1);
  const chat = fresh.start('env', `PORT=${port}`, node, main);
  const ended = once(chat, 'exit');
  try {
    assert.match(String(await Promise.race([once(chat.stdout, 'data'), ended])), /^The chat is at/);
    assert.match(await (await fetch(`http://localhost:${port}`)).text(), /<script type="module"/);
  } finally {
    chat.kill();
    await ended;
  }
});

test("the examples of the testing guide pass with node:test, Vitest and Jest, on the machine's Node", async () => {
  await using fresh = await installPackage();
  await fresh.run('npm', 'install', '--no-audit', '--no-fund', '--ignore-scripts', '--save-dev', ...testRunners);
  const temporary = join(fresh.path, 'temporary');
  await mkdir(temporary);
  const examples = testingExamples();
  assert.equal(examples.length, 3);
  for (const { file, command, code } of examples) {
    await fresh.run('npm', 'pkg', ...(code.includes('require(') ? ['delete', 'type'] : ['set', 'type=module']));
    await writeFile(join(fresh.path, file), code);
    const { stdout, stderr } = await fresh.run('env', `TMPDIR=${temporary}`, 'NO_COLOR=1', ...command.split(' '));
    assert.match(stdout + stderr, /pass 1\b|Tests:? +1 passed/, command);
    assert.deepEqual(globSync('grapevine-*', { cwd: temporary }), [], command);
  }
});

test('the library alone says that it cannot start a server', async () => {
  const program = "await (await import('grapevine/testing')).startGrapevine();";
  await assert.rejects(libraryProject.run('node', '--input-type=module', '--eval', program), /the complete package/);
});

test('every library can be required, and is then the imported one unless Node cannot require modules', async () => {
  await project.link('react', 'graphql');
  const program = `
    const names = ${JSON.stringify(Object.keys(complete.exports).filter((name) => name !== './package.json'))};
    Promise.all(names.map((name) => name.replace('.', 'grapevine')).map(async (name) => {
      const [required, imported] = [require(name), await import(name)];
      const exported = Object.keys(imported);
      assert.deepEqual(Object.keys(required).sort(), exported);
      assert.equal(required[exported[0]] === imported[exported[0]], process.features.require_module, name);
    }));`;
  for (const flags of [[], ['--no-experimental-require-module']]) await project.run(node, ...flags, '--eval', program);
});

test('importing the libraries adds nothing to Uint8Array, whose methods other packages detect', async () => {
  const program = `
    for (const name of ['fromHex', 'fromBase64']) delete Uint8Array[name];
    for (const name of ['toHex', 'toBase64']) delete Uint8Array.prototype[name];
    const names = () => [Uint8Array, Uint8Array.prototype].flatMap(Object.getOwnPropertyNames);
    const before = names();
    for (const name of ['client', 'encryption', 'testing', 'server', 'verifier']) await import('grapevine/' + name);
    console.log(JSON.stringify(names().filter((name) => !before.includes(name))));`;
  assert.deepEqual(JSON.parse((await project.run('node', '--input-type=module', '--eval', program)).stdout), []);
});

test("the libraries of both packages, and the examples of the library's README, work in a strict TypeScript project", async () => {
  const program = `
    import { connect, GrapevineError } from 'grapevine/client';
    import { IdentityError, identityVerifier, scopes } from 'grapevine/server';
    import { verifyMessageProof } from 'grapevine/verifier';
    import { encryption } from 'grapevine/encryption';
    import { startGrapevine } from 'grapevine/testing';
    await using server = await startGrapevine();
    connect({ url: server.url, encryption: encryption({ topics: ['a/*'], keys: { a: new Uint8Array(32) }, keyId: 'a' }) });
    const grapevine = connect({ url: 'https://grapevine.example.org', token: () => 'fresh' });
    for await (const { body } of grapevine.subscribe<{ crates: number }>('orders/eu')) body.crates.toFixed();
    const verdict = verifyMessageProof(await grapevine.proof('id'));
    const text: string = verdict.valid ? verdict.origin : verdict.reason;
    export const isForbidden = (error: unknown) => error instanceof GrapevineError && error.code === 'FORBIDDEN';
    export { text };
    const identify = identityVerifier({ gateway: 'https://grapevine.example.org', upstream: 'shop' });
    export const subjectOf = async (request: Request): Promise<string> => (await identify(request)).subject;
    export const statusOf = (error: unknown): number => (error instanceof IdentityError ? error.status : 500);
    export const scope: string = scopes\`messages:read:rooms/\${['a', 7]}\`;`;
  const readme = await readFile(join(root, 'bin/package/library-readme.md'), 'utf8');
  const examples = [...readme.matchAll(/```(tsx?)\n(.*?)```/gs)].map(([, type, text]) => [
    `readme-${type}.${type}`,
    text,
  ]);
  assert.equal(examples.length, 2);
  const files = { 'application.ts': program, ...Object.fromEntries(examples) };
  const compiler = join(root, 'node_modules/typescript/bin/tsc');
  const options = ['--strict', '--skipLibCheck', 'false', '--noEmit', '--target', 'es2022', '--lib', 'es2022,dom'];
  for (const one of [project, libraryProject]) {
    await one.link('react', '@types/react');
    for (const [name, text] of Object.entries(files)) await writeFile(join(one.path, name), text);
    for (const modules of [['nodenext'], ['esnext', '--moduleResolution', 'bundler']]) {
      await one.run(node, compiler, ...options, '--jsx', 'react-jsx', '--module', ...modules, ...Object.keys(files));
    }
    await one.run('node', '--input-type=module', '--eval', "import { useMessages } from 'grapevine/react';");
  }
});

test('the client library is small in a bundle', async (t) => {
  await writeFile(join(project.path, 'page.js'), "import { connect } from 'grapevine/client';\nconnect(settings);");
  const bundler = join(root, 'node_modules/rolldown/bin/cli.mjs');
  await project.run(node, bundler, 'page.js', '--platform', 'browser', '--minify', '--file', 'bundle.js');
  const { length } = gzipSync(await readFile(join(project.path, 'bundle.js')));
  t.diagnostic(`${length} bytes compressed`);
  assert.ok(length > 1_000 && length <= 25_310, `${length} bytes compressed`);
  assert.doesNotMatch(await readFile(join(project.path, 'bundle.js'), 'utf8'), /AES-GCM/);
  // Servers such as that of docs/examples/web send the file that Node resolves to browsers.
  const forNode = await readFile(join(project.path, 'node_modules/grapevine/dist/client-for-node.js'), 'utf8');
  assert.doesNotMatch(forNode, /^import\b/m);
});

test('the hooks have no error class of their own, of which the errors of the client would be no instances', async () => {
  const hooks = await readFile(join(project.path, 'node_modules/grapevine/dist/react.js'), 'utf8');
  assert.ok(!hooks.includes('GrapevineError'));
});

test('the clients of grapevine/server throw the errors of grapevine/client, imported or required', async () => {
  const program = `
    const { publicKey, privateKey } = crypto.generateKeyPairSync('ed25519');
    const claims = { sub: 'ada', aud: 'shop', scope: '' };
    const parts = [{ alg: '${serviceIdentity.algorithm}', typ: '${serviceIdentity.type}' }, claims];
    const signed = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    const identity = signed + '.' + crypto.sign(null, Buffer.from(signed), privateKey).toString('base64url');
    globalThis.fetch = async () => Response.json({ keys: [publicKey.export({ format: 'jwk' })] });
    const refuse = async () => Response.json({ code: 'FORBIDDEN' }, { status: 403 });
    (async () => {
      for (const load of [(name) => import(name), require]) {
        const [{ callerClients }, { GrapevineError }] = [await load('grapevine/server'), await load('grapevine/client')];
        const clientFor = callerClients({ gateway: 'http://127.0.0.1', upstream: 'shop', fetch: refuse });
        const client = await clientFor({ headers: { '${identityHeader}': identity } });
        await assert.rejects(client.topics(), (error) => error instanceof GrapevineError && error.code === 'FORBIDDEN');
      }
    })();`;
  for (const one of [project, libraryProject])
    await one.run(node, '--no-experimental-require-module', '--eval', program);
});
