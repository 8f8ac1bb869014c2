import { compareMessages, walkForward } from '../views/postings.ts';
import { type GracePeriod, hasOutlived } from './grace-period.ts';
import { forgetCut, readCut, topicsWithCuts } from './progress.ts';
import type { Sweep } from './sweeper.ts';

/**
 * A topic's *cut* is the last message that `maxBytes` has erased. This sweep deletes a stored cut once no earlier
 * message is left, and none can arrive any more.
 */
export function oldCuts(grace: GracePeriod): Sweep<string> {
  return {
    name: 'cuts of topics',
    everyMs: 300_000,
    step(slice, after, nowMs) {
      if (slice.hasQuarantine) return undefined;
      for (const topic of topicsWithCuts(slice.batch, after)) {
        slice.spend(topic.length);
        slice.unlessCorrupted(() => {
          const cut = readCut(slice.batch, topic);
          if (cut === undefined || !hasOutlived(grace, cut, nowMs)) return;
          const [oldest] = walkForward(slice.batch, topic);
          if (oldest === undefined || compareMessages(oldest, cut) > 0) forgetCut(slice.batch, topic);
        });
        if (slice.isFull) return topic;
      }
      return undefined;
    },
  };
}
