import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { bundle } from './bundle.ts';

const root = join(import.meta.dirname, '../..');

/** What applications import. */
const libraries = [
  { name: 'client', entry: 'client/src/connect.ts', platform: 'neutral' },
  { name: 'client-for-node', entry: 'bin/package/client-for-node.ts', platform: 'node' },
  { name: 'react', entry: 'client/src/react/hooks.ts', platform: 'neutral' },
  { name: 'apollo', entry: 'client/src/apollo/link.ts', platform: 'neutral' },
  { name: 'encryption', entry: 'client/src/encryption/encryption.ts', platform: 'neutral' },
  // As deep as its source, so that `../..` is the package in both.
  { name: 'testing/testing', entry: 'bin/package/testing.ts', platform: 'node' },
  { name: 'server', entry: 'bin/package/server.ts', platform: 'neutral' },
  { name: 'verifier', entry: 'bin/package/verifier.ts', platform: 'neutral' },
] as const;

/** Applications with a GraphQL client have it already. */
const peers = ['graphql'];

/**
 * Writes the libraries and their type declarations to `dist`, where `exports` of package.json expects them.
 * `packageName` is the name in that file. Returns the paths of the files that were bundled.
 */
export async function buildLibraries(dist: string, packageName: string): Promise<string[]> {
  const bundled: string[] = [];
  for (const { name, entry, platform } of libraries) {
    const entries = { [name]: join(root, entry) };
    // With a copy of the client, the errors of `callerClients` would be no instances of the client's classes.
    const imported = name === 'server' ? { [join(root, 'client/src/connect.ts')]: `${packageName}/client` } : {};
    const options = { entries, dir: dist, platform, peers, imported };
    bundled.push(...(await bundle({ ...options, shared: '[name]-[hash].js', maps: 'sources' })));
    // For loaders that cannot `require` a module, such as that of Jest.
    await bundle({ ...options, format: 'cjs', shared: '[name]-[hash].cjs' });
  }
  writeDeclarations(dist);
  return bundled;
}

export function writeDeclarations(dist: string): void {
  const tsc = join(root, 'node_modules/typescript/bin/tsc');
  const settings = ['--project', join(import.meta.dirname, 'types.json'), '--outDir', join(dist, 'types')];
  const { status } = spawnSync(process.execPath, [tsc, ...settings], { stdio: 'inherit' });
  if (status !== 0) throw new Error('The type declarations cannot be made.');
}
