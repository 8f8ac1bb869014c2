import type { FileReport } from './file-report.ts';
import { needsOwnProcess } from './own-process.ts';
import { TestProcess } from './test-process.ts';

export interface Tally {
  readonly passed: number;
  /** What failed and why, without the output of the tests. */
  readonly failures: readonly string[];
}

/**
 * Test files that are still to be run. A worker runs those of its first list, then those of the next. Workers can share
 * lists.
 */
export type WorkerLists = readonly string[][];

/**
 * Runs test files, one per worker at the same time. Prints one line per file, and what failed in full. A file that
 * takes longer than `timeoutMs` is ended and counts as failed.
 */
export async function runTestFiles(
  workers: readonly WorkerLists[],
  timeoutMs: number,
  print: (text: string) => void = console.log,
): Promise<Tally & { readonly reports: readonly FileReport[] }> {
  const reports: FileReport[] = [];
  const work = async (lists: WorkerLists): Promise<void> => {
    using shared = new TestProcess();
    const next = (): string | undefined => lists.find((list) => list.length > 0)?.shift();
    for (let file = next(); file !== undefined; file = next()) {
      // Code from the compile cache has no counters for its steps.
      using own = needsOwnProcess(file) ? new TestProcess({ NODE_DISABLE_COMPILE_CACHE: '1' }) : undefined;
      const report = await (own ?? shared).run(file, timeoutMs);
      print(report.print());
      reports.push(report);
    }
  };
  await Promise.all(workers.map(work));
  const passed = reports.reduce((sum, report) => sum + report.passed, 0);
  return { passed, failures: reports.flatMap((report) => report.failures), reports };
}
