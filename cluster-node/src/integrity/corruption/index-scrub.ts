import { unlessCorrupted } from '../../store/corruption.ts';
import { indexNumbers } from '../../store/indexes/indexes.ts';
import { repairIndexRun } from '../../store/indexes/repair-index-run.ts';
import { readManifest } from '../../store/indexes/run-manifest.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { Repairer } from './repairer.ts';

/** Chunks checked in one turn of the event loop. A chunk is one page. */
const sliceChunks = 64;

/**
 * Restores the indexes' lists of runs, and the sort order of each run. Records lost by the corruption or by this repair
 * are added again when the scrub checks the segments of their entries, so this must run first. Yields the number of
 * pages read since the last yield and returns whether anything was corrupted.
 */
export async function* scrubIndexes(
  store: Pick<LogStore, 'flushed' | 'maintain'>,
  repairer: Repairer,
): AsyncGenerator<number, boolean> {
  let isCorrupted = (await repairer.repairManifests()) > 0;
  for (const index of indexNumbers) {
    for (const { id } of unlessCorrupted(() => readManifest(store.flushed, index))?.runs ?? []) {
      for (let from: number | undefined = 0; from !== undefined;) {
        const start: number = from;
        const { next, repaired } = await store.maintain((batch) =>
          repairIndexRun(batch, index, id, start, sliceChunks),
        );
        if (repaired > 0) repairer.countRepairedViews(repaired, { index, run: id });
        isCorrupted ||= repaired > 0;
        yield sliceChunks;
        from = next;
      }
    }
  }
  return isCorrupted;
}
