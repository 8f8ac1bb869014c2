import { availableParallelism } from 'node:os';
import { checkoutProgram } from '../../bin/package/checkout-programs.ts';
import { type FileReport, printMostExpensive } from './file-report.ts';
import { runTestFiles, type Tally } from './run-files.ts';
import { isHeavy, type Suite, type TestFiles } from './test-files.ts';

/**
 * For one test file, in milliseconds. On an idle machine each takes seconds, or a minute or two where clusters start
 * and stop. Beside the other files on two cores, some long files take a quarter of an hour, as does the rehearsal on
 * Kubernetes among the soak tests. Only a file that hangs should come to the limit.
 */
const timeoutsMs: Readonly<Record<Suite, number>> = { short: 900_000, long: 1_800_000, soak: 3_600_000 };

/**
 * Runs test files, as many at a time as the machine bears. Returns whether they passed, and with them the `checks` that
 * run meanwhile.
 */
export async function runSuite(
  suite: Suite,
  files: TestFiles,
  checks: readonly Promise<Tally>[] = [],
): Promise<{ readonly passed: boolean; readonly reports: readonly FileReport[] }> {
  const { unit, endToEnd, onOwnCore, alone } = files;
  const timeoutMs = timeoutsMs[suite];
  // Builds the bundles, which otherwise each of the first clusters would do.
  if (endToEnd.length + alone.length > 0) checkoutProgram('cli/src/main');

  // Tests wait more than they compute, so it takes several workers to keep two cores busy. More than four clusters
  // would starve each other. Two heavy files fill two cores, so further workers take one only if nothing else is left.
  const [heavy, light] = [endToEnd.filter(isHeavy), endToEnd.filter((file) => !isHeavy(file))];
  const workers = [
    [heavy, light, unit],
    [heavy, light, unit],
    [light, unit, heavy],
    [unit, light, heavy],
    ...Array.from({ length: availableParallelism() }, () => [unit]),
  ];
  const [together, ...checked] = await Promise.all([runTestFiles(workers, timeoutMs), ...checks]);
  const inPairs = await runTestFiles([[onOwnCore], [onOwnCore]], timeoutMs);
  const last = await runTestFiles([[alone]], timeoutMs);
  const tallies = [together, inPairs, last, ...checked];
  const passed = tallies.reduce((sum, tally) => sum + tally.passed, 0);
  const failures = tallies.flatMap((tally) => tally.failures);

  const reports = [...together.reports, ...inPairs.reports, ...last.reports];
  printMostExpensive(reports);
  // Said again at the end, where it can be found among hundreds of lines, also in a log that was cut.
  for (const failure of failures) console.log(failure);
  console.log(`${passed} passed, ${failures.length} failed`);
  return { passed: failures.length === 0 && passed > 0, reports };
}
