/**
 * `npm test`: types, lint and the quick tests. `npm run test:long` and `test:soak`: the files named `*.long.test.ts`
 * and `*.soak.test.ts`. Words, `--changed` and `--part 2/4` choose among the files. `--record` saves the CPU time of
 * each, by which parts are made. `--watch` and `--coverage` work for all suites. `--prepare` runs no test, and
 * only installs the earlier releases that the files need.
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { maxWaitVariable, patientWaitMs } from '../test/fixtures/patient-wait.ts';
import { warnOfMissingPrograms } from './programs/missing-programs.ts';
import { affectedFiles, changedFiles } from './runner/changed.ts';
import { runWithCoverage } from './runner/coverage.ts';
import { filesOfPart, recordCpuSeconds, recordedCpuSeconds } from './runner/parts.ts';
import { prepareReleases } from './runner/prepare-releases.ts';
import { runStaticChecks } from './runner/static-checks.ts';
import { runSuite } from './runner/suite.ts';
import { allOf, findTestFiles, root } from './runner/test-files.ts';
import { changedFolders } from './runner/watch.ts';
import { readSourceTree } from './tidy/source-tree.ts';

// Hundreds of processes load the same modules: compiled once for all of them.
process.env['NODE_COMPILE_CACHE'] ??= join(root, 'node_modules/.cache/compile');
// Reading the system's certificate authorities would slow down each start. Tests bring their own.
process.env['NODE_USE_SYSTEM_CA'] ??= '0';
// Tests starve each other of CPU time, which must not make the processes that they start shed load.
process.env[maxWaitVariable] = `${patientWaitMs}`;

const flag = { type: 'boolean' } as const;
const { values, positionals: filters } = parseArgs({
  options: {
    long: flag,
    soak: flag,
    changed: flag,
    part: { type: 'string' },
    record: flag,
    prepare: flag,
    watch: flag,
    coverage: flag,
  },
  allowPositionals: true,
});
const suite = values.soak ? 'soak' : values.long ? 'long' : 'short';
const isWhole = filters.length === 0 && !values.changed;

if (values.prepare) {
  prepareReleases(allOf(findTestFiles(suite, choiceBy(filters))));
  process.exit();
}

// A few files may not need the missing programs.
if (suite !== 'short' && warnOfMissingPrograms(`${suite} tests`) && isWhole) process.exit(1);

if (values.watch) await runAfterEachChange();
else if (!(await run(filters))) process.exitCode = 1;

async function run(words: readonly string[]): Promise<boolean> {
  const isChosen = choiceBy(words);
  const matching = allOf(findTestFiles(suite, isChosen));
  const ofPart = values.part === undefined ? matching : filesOfPart(matching, values.part, recordedCpuSeconds());
  if (ofPart.length === 0) {
    console.log('No test file of this suite matches.');
    return values.changed === true;
  }
  if (suite !== 'short') prepareReleases(ofPart);
  if (values.coverage) return runWithCoverage(ofPart);
  const files = findTestFiles(suite, (file) => ofPart.includes(file));
  const checks = suite === 'short' && words.length === 0 ? [runStaticChecks()] : [];
  const { passed, reports } = await runSuite(suite, files, checks);
  if (values.record && suite !== 'short') recordCpuSeconds(reports);
  const longFiles = suite === 'short' ? allOf(findTestFiles('long', isChosen)).length : 0;
  if (longFiles > 0) {
    const choice = [...words, ...(values.changed ? ['--changed'] : [])];
    const command = ['npm run test:long', ...(choice.length === 0 ? [] : ['--', ...choice])].join(' ');
    console.log(`Slower tests, and those that need other programs, are in ${longFiles} more files: ${command}`);
  }
  return passed;
}

function choiceBy(words: readonly string[]): (file: string) => boolean {
  const hasWord = (file: string): boolean => words.length === 0 || words.some((word) => file.includes(word));
  if (!values.changed) return hasWord;
  // The project's rules concern every file, although their test imports none.
  const affected = affectedFiles(readSourceTree(root), changedFiles(root)).add('tools/tidy.test.ts');
  return (file) => affected.has(file) && hasWord(file);
}

/** Without a choice of files, runs the tests in the directory of the saved file. */
async function runAfterEachChange(): Promise<void> {
  if (!isWhole) await run(filters);
  console.log('Waiting for a file to be saved. Ctrl-C ends this.');
  for await (const directories of changedFolders(root))
    await run(isWhole ? directories.map((directory) => `${directory}/`) : filters);
}
