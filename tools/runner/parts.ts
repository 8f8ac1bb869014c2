/** Divides a suite among the jobs of a workflow, by the CPU time that its files took in an earlier run. */
import { readFileSync, writeFileSync } from 'node:fs';
import { z } from 'zod';
import type { FileReport } from './file-report.ts';

export type CpuSeconds = Readonly<Record<string, number>>;

const recordFile = new URL('./cpu-seconds.json', import.meta.url);
/** Files that take less are not recorded. They and new files count as half of it. */
const leastSeconds = 10;

export function recordedCpuSeconds(): CpuSeconds {
  return z.record(z.string(), z.number()).parse(JSON.parse(readFileSync(recordFile, 'utf8')));
}

export function recordCpuSeconds(reports: readonly FileReport[]): void {
  const measured = Object.fromEntries(reports.map(({ file, cpuSeconds }) => [file, Math.round(cpuSeconds)]));
  const all = Object.entries({ ...recordedCpuSeconds(), ...measured }).filter(([, seconds]) => seconds >= leastSeconds);
  writeFileSync(recordFile, `${JSON.stringify(Object.fromEntries(all.sort()), null, 2)}\n`);
}

/** Returns the files of a part such as `2/4`. Each file, the most expensive first, goes to the part with least work. */
export function filesOfPart(files: readonly string[], part: string, recorded: CpuSeconds): string[] {
  const [, number = 0, count = 0] = /^(\d+)\/(\d{1,3})$/.exec(part)?.map(Number) ?? [];
  const parts = Array.from({ length: count }, () => ({ seconds: 0, files: [] as string[] }));
  const chosen = parts[number - 1];
  if (chosen === undefined) throw new RangeError(`--part is "${part}"; expected a part such as 2/4.`);
  const secondsOf = (file: string): number => recorded[file] ?? leastSeconds / 2;
  for (const file of files.toSorted().sort((a, b) => secondsOf(b) - secondsOf(a))) {
    const emptiest = parts.reduce((least, one) => (one.seconds < least.seconds ? one : least));
    emptiest.seconds += secondsOf(file);
    emptiest.files.push(file);
  }
  return chosen.files;
}
