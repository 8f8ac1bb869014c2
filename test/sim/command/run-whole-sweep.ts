import { ProgressLine, type ProgressStream } from '../../../cli/src/terminal/progress-line.ts';
import { runSeed } from '../whole/run-seed.ts';
import { sweepSeeds } from '../whole/sweep-seeds.ts';

/** Simulates whole nodes for many seeds, and prints the story of each that fails. Returns whether none did. */
export async function runWholeSweep(
  { from, count, jobs }: { readonly from: number; readonly count: number; readonly jobs: number },
  stream: ProgressStream,
  signal: AbortSignal,
): Promise<boolean> {
  const line = new ProgressLine(stream, () => performance.now());
  const failed: number[] = [];
  let done = 0;
  await sweepSeeds({
    seeds: Array.from({ length: count }, (_, i) => from + i),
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
export async function tellWholeStory(seed: number): Promise<boolean> {
  const story = await runSeed(seed);
  console.log(story.tell(true));
  return story.broken.length === 0;
}
