/** The package works where its users put it: in a folder of their own, outside this repository. */
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { root } from '../../runner/test-files.ts';
import { HostMachine } from './host-project.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let machine: HostMachine;
let tarball: string;

before(async () => {
  const { path: folder } = resources.use(await temporaryFolder());
  machine = new HostMachine(join(folder, 'cache'));
  await machine.run(root, 'npm', 'pack', '--pack-destination', folder);
  const name = (await readdir(folder)).find((file) => file.endsWith('.tgz'));
  tarball = join(folder, name ?? 'no package');
});

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

test('the tarball runs a cluster, and leaves the host project alone', async () => {
  await using project = await machine.install(tarball);
  const packages = join(project.path, 'node_modules');
  const before = await readdir(packages, { recursive: true });
  assert.deepEqual(await project.publishAndRead(), { body: { crates: 4 }, valid: true });
  assert.deepEqual(await readdir(packages, { recursive: true }), before, 'nothing is written below node_modules');
  assert.ok(!before.includes(join('.bin', 'node')), "the host project keeps the machine's Node");
  assert.ok((await readdir(project.path)).includes('grapevine-data'));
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

test('the libraries work in a strict TypeScript project, and the client library is small in a bundle', async () => {
  await using project = await machine.install(tarball);
  const program = `
    import { connect, GrapevineError } from 'grapevine/client';
    import { IdentityError, identityVerifier, scopes } from 'grapevine/server';
    import { verifyMessageProof } from 'grapevine/verifier';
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
  await writeFile(join(project.path, 'application.ts'), program);
  const node = join(root, 'node_modules/.bin/node');
  const compiler = join(root, 'node_modules/typescript/bin/tsc');
  const options = ['--strict', '--skipLibCheck', 'false', '--noEmit', '--target', 'es2022', '--lib', 'es2022,dom'];
  for (const modules of [['nodenext'], ['esnext', '--moduleResolution', 'bundler']]) {
    await project.run(node, compiler, ...options, '--module', ...modules, 'application.ts');
  }
  await writeFile(join(project.path, 'page.js'), "import { connect } from 'grapevine/client';\nconnect(settings);");
  const bundler = join(root, 'node_modules/rolldown/bin/cli.mjs');
  await project.run(node, bundler, 'page.js', '--platform', 'browser', '--minify', '--file', 'bundle.js');
  const { length } = gzipSync(await readFile(join(project.path, 'bundle.js')));
  assert.ok(length > 1_000 && length < 15_000, `${length} bytes compressed`);
  // Servers such as that of docs/examples/web send the file that Node resolves to browsers.
  const forNode = await readFile(join(project.path, 'node_modules/grapevine/dist/client-for-node.js'), 'utf8');
  assert.doesNotMatch(forNode, /^import\b/m);
});
