/**
 * Builds the package that users install, in `dist/`: the services and the command line as JavaScript (Node does not strip types
 * below `node_modules`), the libraries with their type declarations, and the console.
 *
 * Programs keep their place in the tree, so that they find their files where they do in a checkout. Code that several of them use
 * is in files that they share.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, globSync, renameSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import process from 'node:process';
import { commitOf } from '../../shared/src/process/release.ts';
import { bundle } from './bundle.ts';
import { programEntries } from './program-entries.ts';

const root = join(import.meta.dirname, '../..');
const destination = join(root, 'dist');
/** Replaces `dist/` when it is complete, so that programs that are running or being packed find all their files. */
const output = join(root, `node_modules/.cache/package-${process.pid}`);
/** Builds without git, such as the image's, get the commit as a variable. */
const commit = process.env['GRAPEVINE_COMMIT'] || commitOf(root);

/** What applications import. */
const libraries = [
  { name: 'client', entry: 'client/src/connect.ts', platform: 'neutral' },
  { name: 'client-for-node', entry: 'bin/package/client-for-node.ts', platform: 'node' },
  { name: 'react', entry: 'client/src/react/hooks.ts', platform: 'neutral' },
  { name: 'server', entry: 'bin/package/server.ts', platform: 'neutral' },
  { name: 'verifier', entry: 'bin/package/verifier.ts', platform: 'neutral' },
] as const;
/** Files that services read beside their code. */
const assets = [
  'bff-web/graphiql/*.js',
  'bff-web/console/dist',
  // For users, who generate clients from it.
  'bff-service/proto',
];

await bundle({
  entries: programEntries,
  dir: output,
  platform: 'node',
  // As deep as the programs, so that `../..` is `dist` in every file.
  shared: 'shared/src/[name]-[hash].js',
  define: { GRAPEVINE_COMMIT: JSON.stringify(commit) },
  relocate: (code, path) =>
    code.replaceAll('import.meta.url', `new URL('../../${relative(root, path)}', import.meta.url)`),
});
for (const { name, entry, platform } of libraries) {
  await bundle({
    entries: { [name]: join(root, entry) },
    dir: output,
    platform,
    shared: '[name]-[hash].js',
    relocate: (code) => code,
  });
}
for (const asset of globSync(assets, { cwd: root })) {
  cpSync(join(root, asset), join(output, asset), { recursive: true });
}
declareTypes();
const previous = `${output}-previous`;
if (existsSync(destination)) renameSync(destination, previous);
renameSync(output, destination);
rmSync(previous, { recursive: true, force: true });

function declareTypes(): void {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const settings = ['--project', join(import.meta.dirname, 'types.json'), '--outDir', join(output, 'types')];
  const { status } = spawnSync(process.execPath, [tsc, ...settings], { stdio: 'inherit' });
  if (status !== 0) throw new Error('The type declarations cannot be made.');
}
