/**
 * The programs as they start from a checkout: bundled, because loading their 2,000 source files takes longer than the
 * rest of the start, and more memory.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';

const root = join(import.meta.dirname, '../..');
/** Files and directories on which the bundles depend. */
const sources = [
  'package-lock.json',
  'bin/package',
  'cli',
  'gateway/src',
  'bff-core/src',
  'bff-web/src',
  'bff-mobile/src',
  'bff-service/src',
  'client/src',
  'connectors/src',
  'cluster-node/src',
  'shared/package.json',
  'shared/src',
];

/**
 * Returns the file of a program, such as `cli/src/main`, to start or import. Builds the bundles first if a source has
 * changed since the last start. If that fails, for example because the checkout is read-only, returns the source.
 */
export function checkoutProgram(name: string): string {
  // Coverage is counted for the files that run.
  if (process.env['NODE_V8_COVERAGE']) return join(root, `${name}.ts`);
  const directory = join(root, 'node_modules/.cache/programs', stampOf(sources.flatMap(filesBelow)));
  try {
    // The build takes 800 MB, so it has its own process.
    const builder = [join(root, 'bin/package/build-checkout.ts'), directory];
    if (!existsSync(directory)) execFileSync(process.execPath, builder, { stdio: 'ignore' });
    return join(directory, `${name}.js`);
  } catch {
    return join(root, `${name}.ts`);
  }
}

function filesBelow(path: string): string[] {
  const absolute = join(root, path);
  if (!statSync(absolute).isDirectory()) return [absolute];
  return readdirSync(absolute, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.test.ts'))
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
}

/** Uses times and sizes instead of contents, because this is part of every start. */
function stampOf(files: readonly string[]): string {
  // The bundles contain absolute paths, which are wrong after the checkout was moved.
  const hash = createHash('sha256').update(root);
  for (const file of files) {
    const { mtimeMs, size } = statSync(file);
    hash.update(`${file} ${mtimeMs} ${size}\n`);
  }
  return hash.digest('hex').slice(0, 16);
}
