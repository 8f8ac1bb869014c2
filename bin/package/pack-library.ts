/**
 * `npm run pack:library [DIRECTORY]` packs `grapevine-library`: the libraries without the services and their native
 * code. It has the exports of the complete package, so an application that installs it under the name `grapevine` has
 * the same imports with either.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import process from 'node:process';
import complete from '../../package.json' with { type: 'json' };
import { writeBillOfMaterials } from './bill-of-materials.ts';
import { packagesOf } from './bundled-packages.ts';
import { buildLibraries } from './libraries.ts';
import { writeLicenses } from './licenses.ts';

const root = join(import.meta.dirname, '../..');
const [destination = '.'] = process.argv.slice(2);

const { version, license, type, engines, exports, peerDependencies, peerDependenciesMeta } = complete;
const manifest = {
  name: 'grapevine-library',
  version,
  description:
    'The client library of Grapevine, with hooks for React, helpers for backends and the verifier of proofs.',
  license,
  type,
  engines,
  exports,
  peerDependencies,
  peerDependenciesMeta,
};
/** Sources by their names in the package. */
const documents = {
  'README.md': 'bin/package/library-readme.md',
  'library.md': 'docs/reference/library.md',
  LICENSE: 'LICENSE',
};

using directory = mkdtempDisposableSync(join(tmpdir(), 'grapevine-library-'));
const dist = join(directory.path, 'dist');
const bundled = packagesOf(await buildLibraries(dist, manifest.name));
writeLicenses(dist, bundled);
writeBillOfMaterials(dist, manifest, bundled);
for (const [name, source] of Object.entries(documents)) cpSync(join(root, source), join(directory.path, name));
writeFileSync(join(directory.path, 'package.json'), `${JSON.stringify(manifest, undefined, 2)}\n`);
execFileSync('npm', ['pack', '--loglevel=warn', '--pack-destination', resolve(destination)], {
  cwd: directory.path,
  stdio: 'inherit',
});
