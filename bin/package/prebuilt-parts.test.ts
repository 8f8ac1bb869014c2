import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { writeBillOfMaterials } from './bill-of-materials.ts';
import { packagesOf } from './bundled-packages.ts';
import { writeLicenses } from './licenses.ts';
import { prebuiltPartsOf } from './prebuilt-parts.ts';

const owners = packagesOf(
  ['@graphql-yoga/render-graphiql', 'lmdb', 'undici', 'rapidoc'].map((name) =>
    join(import.meta.dirname, '../../node_modules', name, 'index.js'),
  ),
);

test('the bill of materials names what is inside GraphiQL, RapiDoc, lmdb and undici', async () => {
  await using directory = await temporaryFolder();
  writeBillOfMaterials(directory.path, { name: 'product', version: '1.0.0' }, owners.flatMap(prebuiltPartsOf));
  const { components } = JSON.parse(readFileSync(join(directory.path, 'sbom.cdx.json'), 'utf8'));
  const urls = components.map(({ purl }) => purl).join('\n');
  for (const name of [
    'npm/monaco-editor',
    'npm/monaco-graphql',
    'npm/react-dom',
    'npm/lit',
    'generic/liblmdb',
    'generic/lz4',
  ]) {
    assert.match(urls, new RegExp(`^pkg:${name}@\\d+\\.\\d+\\.\\d+$`, 'm'));
  }
  assert.match(urls, /^pkg:generic\/llhttp$/m);
});

test('an upgrade of GraphiQL cannot keep the old list', () => {
  assert.throws(() => prebuiltPartsOf({ ...owners[0], version: '99.0.0' }), /not 99\.0\.0/);
});

const page = readFileSync(join(owners[0].folder, 'esm/graphiql.js'), 'latin1');

test("the list has the fonts in GraphiQL's page, and the versions that its workers name", () => {
  const parts = prebuiltPartsOf(owners[0]);
  const listed = parts.flatMap(({ name, version }) => [name, `${name.replace('/', '+')}@${version}`]);
  const found = page.matchAll(/node_modules\/\.pnpm\/([^_/]+)|@font-face\{font-family:([^;]+);/g);
  const named = new Set(found.map(([, path, font]) => path ?? font));
  assert.ok(named.has('Roboto') && named.size > 5);
  assert.deepEqual([...named.difference(new Set(listed))], []);
});

test('every part has a licence text, and a package without one stops the build', async () => {
  await using directory = await temporaryFolder();
  const bare = { name: '@redis/client', version: '1.0.0', folder: directory.path };
  assert.throws(() => writeLicenses(directory.path, [{ ...bare, name: 'new' }]), /new has no licence file/);
  writeLicenses(directory.path, [bare, ...owners.flatMap(prebuiltPartsOf)]);
  const notices = readFileSync(join(directory.path, 'licenses.txt'), 'utf8').split(/\n\n-{80}\n\n/);
  assert.ok(notices.length > 100);
  for (const notice of notices) assert.match(notice, /\n.*(permi|redistribut)/i);
});
