import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expectedStamp, readStamp, root, runtime } from './checkout.js';
import { fail, lastLines } from './failure.js';

const consoleDirectory = join(root, 'bff-web/console');
const consoleStampFile = join(root, 'node_modules/.grapevine-console');
/** Sources of the console: its own files, the client library, and the verifier that it shares with the services. */
const consoleSources = [consoleDirectory, join(root, 'client/src'), join(root, 'shared/src')];
/** The build converts it to a page. */
const runbooksFile = join(root, 'docs/reference/runbooks.md');

/**
 * Builds the console with vite if its sources have changed. Compares their content, because file times change with
 * every checkout.
 */
export function buildConsole() {
  if (!existsSync(consoleDirectory)) return;
  const stamp = sourcesStamp();
  if (existsSync(join(consoleDirectory, 'dist/index.html')) && readStamp(consoleStampFile) === stamp) return;
  const vite = join(root, 'node_modules/vite/bin/vite.js');
  const config = join(root, 'bff-web/console/vite.config.ts');
  const result = spawnSync(runtime, [vite, 'build', '--config', config, '--logLevel', 'warn'], {
    cwd: consoleDirectory,
    encoding: 'utf8',
  });
  if (result.status !== 0)
    fail(`the console cannot be built.\n${lastLines(result)}`, 'Fix the error in bff-web/console.');
  writeFileSync(consoleStampFile, stamp);
}

function sourcesStamp() {
  const hash = createHash('sha256').update(expectedStamp());
  for (const path of [...consoleSources.flatMap(filesBelow), runbooksFile])
    hash.update(`${relative(root, path)}\n`).update(readFileSync(path));
  return hash.digest('hex');
}

/** Returns the source files in the same order on every machine, without tests and build output. */
function filesBelow(directory) {
  return readdirSync(directory, { withFileTypes: true })
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .filter(({ name }) => name !== 'dist' && !/\.(test|fixture)\.tsx?$/.test(name))
    .flatMap((entry) =>
      entry.isDirectory() ? filesBelow(join(directory, entry.name)) : [join(directory, entry.name)],
    );
}
