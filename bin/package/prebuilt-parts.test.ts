import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { writeBillOfMaterials } from './bill-of-materials.ts';
import { packagesOf } from './bundled-packages.ts';
import { prebuiltPartsOf } from './prebuilt-parts.ts';

const owners = packagesOf(
  ['@graphql-yoga/render-graphiql', 'lmdb', 'undici', 'rapidoc'].map((name) =>
    join(import.meta.dirname, '../../node_modules', name, 'index.js'),
  ),
);

test('the bill of materials names what is inside GraphiQL, RapiDoc, lmdb and undici', async () => {
  await using folder = await temporaryFolder();
  writeBillOfMaterials(folder.path, { name: 'product', version: '1.0.0' }, owners.flatMap(prebuiltPartsOf));
  const { components } = JSON.parse(readFileSync(join(folder.path, 'sbom.cdx.json'), 'utf8'));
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
