import type { ParityCheck } from '../../store/parity/parity-database.ts';

/** Stripes checked in one turn of the event loop. The records of one stripe fill about a page. */
const sliceStripes = 32;

/** Checks all stripes. Yields the number checked since the last yield, and returns how many are corrupted. */
export async function* scrubParity(parity: ParityCheck, dryRun = false): AsyncGenerator<number, number> {
  let checked = 0;
  let corrupted = 0;
  for (const isSound of parity.check(dryRun)) {
    if (!isSound) corrupted += 1;
    if (++checked % sliceStripes === 0) yield sliceStripes;
  }
  return corrupted;
}
