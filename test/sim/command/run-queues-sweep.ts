import { ProgressLine, type ProgressStream } from '../../../cli/src/terminal/progress-line.ts';
import { runConditions } from '../queues/conditions/run-conditions.ts';
import { runQueues } from '../queues/run-queues.ts';

/**
 * Simulates the work queues and conditional publishes for many seeds, and prints what they broke. Returns whether they
 * kept every promise.
 */
export async function runQueuesSweep(
  { from, count }: { readonly from: number; readonly count: number },
  stream: ProgressStream,
  signal: AbortSignal,
): Promise<boolean> {
  const line = new ProgressLine(stream, () => performance.now());
  const totals = { done: 0, broken: 0, deliveries: 0, repeated: 0, settled: 0, stored: 0, changed: 0, secondCopies: 0 };
  for (let seed = from; seed < from + count && !signal.aborted; seed++) {
    const conditions = runConditions(seed);
    const { world, error = conditions.error } = runQueues(seed);
    for (const name of ['stored', 'changed', 'secondCopies'] as const) totals[name] += conditions.checker.counts[name];
    const { deliveries, repeated, settled } = world.checker.counts;
    totals.done++;
    totals.deliveries += deliveries;
    totals.repeated += repeated;
    totals.settled += settled;
    if (error !== undefined) {
      totals.broken++;
      line.clear();
      console.log(`seed ${seed}: ${error instanceof Error ? error.message : String(error)}`);
    }
    line.show(`${totals.done} of ${count} seeds, ${totals.broken} failed`);
    // Lets Ctrl-C through.
    await new Promise((resolve) => setImmediate(resolve));
  }
  line.clear();
  console.log(
    `${totals.done} seeds from ${from}: ${totals.broken} broke a promise. ` +
      `${totals.deliveries} deliveries, ${totals.repeated} of them repeated; ${totals.settled} messages settled by workers. ` +
      `${totals.stored} conditional publishes stored, with ${totals.secondCopies} second copies, and ${totals.changed} refused.`,
  );
  return totals.broken === 0;
}
