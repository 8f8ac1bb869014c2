import { ProgressLine, type ProgressStream } from '../../../cli/src/terminal/progress-line.ts';
import { drawPlan } from '../whole/plan.ts';
import { runSeed } from '../whole/run-seed.ts';
import { sweepSeeds } from '../whole/sweep-seeds.ts';
import type { Command } from './options.ts';

/** Simulates whole nodes for many seeds, and prints the story of each that fails. Returns whether none did. */
export async function runWholeSweep(
  { from, count, given, jobs }: Extract<Command, { kind: 'whole' }>,
  stream: ProgressStream,
  signal: AbortSignal,
): Promise<boolean> {
  const line = new ProgressLine(stream, () => performance.now());
  const failed: number[] = [];
  let done = 0;
  await sweepSeeds({
    seeds: Array.from({ length: count }, (_, i) => from + i),
    given,
    jobs,
    signal,
    onOutcome({ seed, failure }) {
      if (failure !== undefined) {
        failed.push(seed);
        line.clear();
        console.log(`${failure}\n`);
      }
      line.show(`${++done} of ${count} seeds, ${failed.length} failed`);
    },
  });
  line.clear();
  console.log(`${done} seeds from ${from}: ${failed.length} broke a promise. ${failed.join(' ')}`.trim());
  return failed.length === 0;
}

/** Prints all that happens with one seed. Returns whether it kept every promise. */
export async function tellWholeStory({ seed, given }: Extract<Command, { kind: 'story' }>): Promise<boolean> {
  const story = await runSeed(seed, drawPlan(seed, given));
  console.log(story.tell(true));
  return story.broken.length === 0;
}
