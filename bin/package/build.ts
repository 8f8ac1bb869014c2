/**
 * Builds the package that users install, in `dist/`: the services and the command line as JavaScript (Node does not
 * strip types below `node_modules`), the libraries with their type declarations, and the console.
 *
 * Programs keep their place in the tree, so that they find their files where they do in a checkout. Code that several
 * of them use is in files that they share.
 */
import { cpSync, existsSync, globSync, renameSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import { explorerScript } from '../../bff-mobile/src/openapi/explorer-script.ts';
import manifest from '../../package.json' with { type: 'json' };
import { commitOf } from '../../shared/src/process/release.ts';
import { writeBillOfMaterials } from './bill-of-materials.ts';
import { bundle } from './bundle.ts';
import { packagesOf, packagesOfConsole } from './bundled-packages.ts';
import { buildLibraries } from './libraries.ts';
import { writeLicenses } from './licenses.ts';
import { prebuiltPartsOf } from './prebuilt-parts.ts';
import { programEntries } from './program-entries.ts';

const root = join(import.meta.dirname, '../..');
const destination = join(root, 'dist');
/** Replaces `dist/` when it is complete, so that programs that are running or being packed find all their files. */
const output = join(root, `node_modules/.cache/package-${process.pid}`);
/** Builds without git, such as the image's, get the commit as a variable. */
const commit = process.env['GRAPEVINE_COMMIT'] || commitOf(root);

/** Files that are copied as they are. Services read the first two beside their code. */
const assets = [
  'bff-web/graphiql/*.js',
  'bff-web/console/dist',
  // The manual of release 0.2.0 tells users to generate their clients from this copy.
  'bff-service/proto',
];

const inPrograms = await bundle({
  entries: programEntries,
  dir: output,
  platform: 'node',
  // As deep as the programs, so that `../..` is `dist` in every file.
  shared: 'shared/src/[name]-[hash].js',
  // The sources of all their libraries would double the size of the package.
  maps: 'positions',
  define: { GRAPEVINE_COMMIT: JSON.stringify(commit) },
  relocate: (code, path) =>
    path.endsWith('/explorer-script.ts')
      ? `export const explorerScript = ${JSON.stringify(explorerScript)};`
      : code.replaceAll('import.meta.url', `new URL('../../${relative(root, path)}', import.meta.url)`),
});
const inLibraries = await buildLibraries(output, 'grapevine');
// Unlike the other programs, it runs on the application's own Node, and so shares no code with them.
const inKeeper = await bundle({
  entries: { 'testing/keeper-main': join(import.meta.dirname, 'keeper-main.ts') },
  dir: output,
  platform: 'node',
  shared: 'testing/[name]-[hash].js',
});
const packages = packagesOf([...inPrograms, ...inLibraries, ...inKeeper, join(root, 'node_modules/rapidoc')]);
const bundled = [...packages.flatMap(prebuiltPartsOf), ...packages];
writeLicenses(output, bundled);
const inConsole = packagesOfConsole(join(root, 'bff-web/console/dist'));
writeBillOfMaterials(output, manifest, [...bundled, ...inConsole]);
for (const asset of globSync(assets, { cwd: root })) {
  cpSync(join(root, asset), join(output, asset), { recursive: true });
}
const previous = `${output}-previous`;
if (existsSync(destination)) renameSync(destination, previous);
renameSync(output, destination);
rmSync(previous, { recursive: true, force: true });
