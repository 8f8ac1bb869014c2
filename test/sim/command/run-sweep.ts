import { ProgressLine, type ProgressStream } from '../../../cli/src/terminal/progress-line.ts';
import type { SetFullCounts } from '../check/set-full.ts';
import { situationsOf } from '../check/situations.ts';
import { neverReached, type SweepSummary, sweep } from '../sweep/sweep.ts';
import { type Command, seedsForAllSituations } from './options.ts';

type SweepCommand = Extract<Command, { kind: 'sweep' }>;

/** Failures to print; further ones are only counted. */
const shownFailures = 20;

/** Runs a sweep and prints the result. Returns whether it succeeded. */
export async function runSweep(command: SweepCommand, stream: ProgressStream, signal: AbortSignal): Promise<boolean> {
  const line = new ProgressLine(stream, () => performance.now());
  const startedMs = performance.now();
  const summary = await sweep({
    ...command,
    signal,
    onProgress: ({ done, count, failures }) =>
      line.show(`${done} of ${count} seeds, ${failures.length} failed, ${seconds(performance.now() - startedMs)} s`),
  });
  line.clear();
  printSituations(summary, command);
  printFailures(summary, command);
  const isWhole = summary.done >= seedsForAllSituations && command.overrides.faults === undefined;
  const missing = isWhole ? neverReached(summary, command.overrides) : [];
  for (const situation of missing) console.log(`Never reached: ${situation}. The sweep did not test faults there.`);
  if (command.overrides.hasBadMember !== true) console.log(messagesText(summary.messages));
  console.log(
    `${summary.done} seeds from ${command.from}: ${summary.failures.length} broke a guarantee. ` +
      `${seconds(summary.simulatedMs)} simulated seconds, ${summary.datagrams} datagrams, ${summary.acknowledged} messages acknowledged, ` +
      `all nodes agreed within ${seconds(summary.slowestMs)} s of the end of the faults; ${seconds(performance.now() - startedMs)} s of real time.`,
  );
  return summary.failures.length === 0 && missing.length === 0;
}

function printSituations({ situations: counts }: SweepSummary, { overrides }: SweepCommand): void {
  const situations = situationsOf(overrides);
  const width = Math.max(...Object.keys(situations).map((name) => name.length));
  for (const [name, meaning] of Object.entries(situations)) {
    console.log(`${`${counts.get(name) ?? 0}`.padStart(8)}  ${name.padEnd(width)}  ${meaning}`);
  }
}

function printFailures({ failures }: SweepSummary, { overrides }: SweepCommand): void {
  const more = [
    overrides.hasBadMember === true ? ' --bad-member' : '',
    overrides.nodes === undefined ? '' : ` --nodes ${overrides.nodes}`,
    overrides.endMs === undefined ? '' : ` --for ${overrides.endMs}`,
    overrides.faults === undefined ? '' : ` --faults ${overrides.faults.join()}`,
  ].join('');
  for (const { seed, message } of failures.slice(0, shownFailures)) {
    console.log(`seed ${seed}: ${message}`);
    console.log(`  replay it with: npm run sim -- --seed ${seed}${more}        make it smaller with: --shrink`);
  }
  if (failures.length <= shownFailures) return;
  console.log(`and ${failures.length - shownFailures} more. By guarantee:`);
  for (const [broken, all] of Map.groupBy(failures, (failure) => failure.broken)) {
    const seeds = all.slice(0, shownFailures).map(({ seed }) => seed);
    console.log(`${`${all.length}`.padStart(8)}  ${broken}, first with the seeds ${seeds.join(', ')}`);
  }
}

/** In the terms of Jepsen's set-full. */
export function messagesText({ stable, stale, lost, neverRead, stalestMs }: SetFullCounts): string {
  return (
    `Messages: ${stable} stable, of those ${stale} stale for a while (${seconds(stalestMs)} s at most); ` +
    `${lost} lost with all disks that held them or erased, ${neverRead} never read.`
  );
}

function seconds(ms: number): string {
  return (ms / 1_000).toFixed(1);
}
