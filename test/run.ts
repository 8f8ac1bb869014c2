/**
 * `npm test [-- part of a path …]`: types, lint and the tests; with parts of paths only the test files that match.
 * `npm run test:long [-- part of a path …]`: the files named `*.long.test.ts`.
 * Both take `--watch` and `--coverage`.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { warnOfMissingPrograms } from './programs/missing-programs.ts';
import { runWithCoverage } from './runner/coverage.ts';
import { prepareReleases } from './runner/prepare-releases.ts';
import { runStaticChecks } from './runner/static-checks.ts';
import { runSuite } from './runner/suite.ts';
import { allOf, findTestFiles, root } from './runner/test-files.ts';
import { changedFolders } from './runner/watch.ts';

// Hundreds of processes load the same modules: compiled once for all of them.
process.env['NODE_COMPILE_CACHE'] ??= join(root, 'node_modules/.cache/compile');
// Reading the system's certificate authorities would slow down each start. Tests bring their own.
process.env['NODE_USE_SYSTEM_CA'] ??= '0';

const { values, positionals: filters } = parseArgs({
  options: { long: { type: 'boolean' }, watch: { type: 'boolean' }, coverage: { type: 'boolean' } },
  allowPositionals: true,
});
const suite = values.long ? 'long' : 'short';
const isWhole = filters.length === 0;

// A part of the long suite may not need the missing programs.
if (suite === 'long' && warnOfMissingPrograms('long tests') && isWhole) process.exit(1);

if (values.watch) await runAfterEachChange();
else if (!(await run(filters))) process.exitCode = 1;

const longFiles = suite === 'short' ? allOf(findTestFiles('long', filters)).length : 0;
if (longFiles > 0) {
  const command = ['npm run test:long', ...(isWhole ? [] : ['--', ...filters])].join(' ');
  console.log(`Slower tests, and those that need other programs, are in ${longFiles} more files: ${command}`);
}

async function run(words: readonly string[]): Promise<boolean> {
  const files = findTestFiles(suite, words);
  if (allOf(files).length === 0) {
    console.log(`No test file of this suite has ${words.join(' or ')} in its path.`);
    return false;
  }
  if (suite === 'long') prepareReleases(allOf(files));
  if (values.coverage) return runWithCoverage(allOf(files));
  return runSuite(files, suite === 'short' && words.length === 0 ? [runStaticChecks()] : []);
}

/** Without filters, runs the tests in the folder of the saved file. */
async function runAfterEachChange(): Promise<void> {
  if (!isWhole) await run(filters);
  console.log('Waiting for a file to be saved. Ctrl-C ends this.');
  for await (const folders of changedFolders(root))
    await run(isWhole ? folders.map((folder) => `${folder}/`) : filters);
}
