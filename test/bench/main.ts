/** `npm run bench`: runs the benchmarks, prints their tables and writes reports. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { thisMachine } from '../../cli/src/load/report/machine.ts';
import { warnOfMissingPrograms } from '../../tools/programs/missing-programs.ts';
import { append } from './append.ts';
import { badInstance } from './bad-instance.ts';
import { chatMix } from './chat-mix.ts';
import { conditional } from './conditional.ts';
import { costlyCaller } from './costly-caller.ts';
import { deploy } from './deploy.ts';
import { fanOut } from './fan-out.ts';
import { type Benchmark, measure, meetsTargets, printed, type Report } from './harness.ts';
import { jobs } from './jobs.ts';
import { live } from './live.ts';
import { manySubscribers } from './many-subscribers.ts';
import { type BenchOptions, help, readOptions } from './options.ts';
import { overload } from './overload.ts';
import { pages } from './pages.ts';
import { previousRelease } from './previous-release.ts';
import { proxy } from './proxy.ts';
import { publishPath } from './publish-path.ts';
import { quiet } from './quiet.ts';
import { reconcile } from './reconcile.ts';
import { reportPage, resultsDocument, updatedDocument } from './report-page.ts';
import { size } from './size.ts';
import { steady } from './steady.ts';

const benchmarks: readonly Benchmark[] = [
  append,
  badInstance,
  chatMix,
  conditional,
  costlyCaller,
  deploy,
  fanOut,
  jobs,
  live,
  manySubscribers,
  overload,
  pages,
  previousRelease,
  proxy,
  publishPath,
  quiet,
  reconcile,
  size,
  steady,
];
const resultsFile = 'test/bench/results.md';
const root = fileURLToPath(new URL('../..', import.meta.url));

async function main(): Promise<number> {
  const options = optionsOf(process.argv.slice(2));
  if (options === 'wrong') return 2;
  if (options === 'help') {
    console.log(help(benchmarks));
    return 0;
  }
  warnOfMissingPrograms('benchmarks');
  const reports = await measureAll(options);
  write(reports, options);
  return reports.every(meetsTargets) ? 0 : 1;
}

function optionsOf(args: readonly string[]): BenchOptions<Benchmark> | 'help' | 'wrong' {
  try {
    return readOptions(args, benchmarks) ?? 'help';
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    console.error('See npm run bench -- --help');
    return 'wrong';
  }
}

async function measureAll({ chosen, quick, settings }: BenchOptions<Benchmark>): Promise<Report[]> {
  const reports: Report[] = [];
  for (const benchmark of chosen) {
    const onRound = (round: number, rounds: number): void =>
      console.error(`${benchmark.name}: round ${round} of ${rounds} …`);
    const measured = await measure(benchmark.withSettings?.(settings) ?? benchmark, onRound, quick);
    for (const report of measured) console.log(printed(report));
    reports.push(...measured);
  }
  return reports;
}

function write(reports: readonly Report[], { chosen, writesDocument }: BenchOptions<Benchmark>): void {
  const at = new Date().toISOString();
  const machine = thisMachine(process.version);
  const documentOf = (): string =>
    chosen.length === benchmarks.length
      ? resultsDocument(reports, machine, at)
      : updatedDocument(readFileSync(join(root, resultsFile), 'utf8'), reports, machine, at);
  const files = {
    'bench-report.json': `${JSON.stringify({ at, machine, benchmarks: reports }, null, 2)}\n`,
    'bench-report.html': reportPage(reports, machine, at),
    ...(writesDocument ? { [resultsFile]: documentOf() } : {}),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(root, name), text);
  console.log(`Written to ${Object.keys(files).join(', ')}.`);
}

// The clients of other products can leave timers behind that would keep the process running.
process.exit(await main());
