/**
 * `npm test [-- part of a path …]`: types, lint and the tests; with parts of paths only the test files that match.
 * `npm run test:long [-- part of a path …]`: the files named `*.long.test.ts`.
 */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { checkoutProgram } from '../bin/package/checkout-programs.ts';
import { printMostExpensive } from './runner/file-report.ts';
import { runTestFiles } from './runner/run-files.ts';
import { runStaticChecks } from './runner/static-checks.ts';
import { findTestFiles, root } from './runner/test-files.ts';

/**
 * For one test file, in milliseconds. On an idle machine each takes seconds, or a minute or two where clusters start and stop; on a busy one
 * many times as long. Only a file that hangs comes to this.
 */
const timeoutMs = 900_000;

// Hundreds of processes load the same modules: compiled once for all of them.
process.env['NODE_COMPILE_CACHE'] ??= join(root, 'node_modules/.cache/compile');
// Reading the system's certificate authorities would slow down each start. Tests bring their own.
process.env['NODE_USE_SYSTEM_CA'] ??= '0';

const { values, positionals: filters } = parseArgs({ options: { long: { type: 'boolean' } }, allowPositionals: true });
const suite = values.long ? 'long' : 'short';
const { unit, endToEnd, alone } = findTestFiles(suite, filters);
const found = unit.length + endToEnd.length + alone.length;
// Builds the bundles, which otherwise each of the first clusters would do.
if (found > unit.length) checkoutProgram('cli/src/main');

// Tests wait more than they compute, so it takes several workers to keep two cores busy. More than four clusters would starve each other.
const workers = [
  [endToEnd, unit],
  [endToEnd, unit],
  [endToEnd, unit],
  [unit, endToEnd],
  ...Array.from({ length: availableParallelism() }, () => [unit]),
];
const checks = suite === 'short' && filters.length === 0 ? [runStaticChecks()] : [];
const [together, ...checked] = await Promise.all([runTestFiles(workers, timeoutMs), ...checks]);
const last = await runTestFiles([[alone]], timeoutMs);
const tallies = [together, last, ...checked];
const passed = tallies.reduce((sum, tally) => sum + tally.passed, 0);
const failures = tallies.flatMap((tally) => tally.failures);

printMostExpensive([...together.reports, ...last.reports]);
if (found === 0) console.log(`No test file has ${filters.join(' or ')} in its path.`);
// Said again at the end, where it can be found among hundreds of lines, also in a log that was cut.
for (const failure of failures) console.log(failure);
console.log(`${passed} passed, ${failures.length} failed`);
process.exitCode = failures.length > 0 || passed === 0 ? 1 : 0;
