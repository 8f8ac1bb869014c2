import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Task } from '../background/scheduler.ts';
import type { RequestedErasures } from '../views/erasure/requested-erasures.ts';
import { type ErasingNode, onDemand } from './further-erasures.ts';

/**
 * Erases the late copies of erased messages: retries of the same publish that arrive after the erasure. The task writes
 * ordinary erasures, so that subscribers, the archive and nodes of release 0.7.0 learn the ids of the copies. Several
 * nodes may write the same erasures, which does no harm.
 */
export function lateCopyEraser(node: ErasingNode, erasures: RequestedErasures): Task {
  return {
    ...onDemand((wake) => {
      erasures.onLateCopy = wake;
    }),
    name: 'erasing late copies of erased messages',
    async step(stop) {
      for (const [requester, copies] of Map.groupBy(erasures.lateCopies, ({ requester }) => requester)) {
        const ids = copies.map(({ id }) => id);
        while (ids.length > 0 && !stop.aborted) {
          await node.erase(requester, ids.splice(0, limits.idsPerRead), { acks: 1, timeoutMs: 0 });
        }
      }
      return undefined;
    },
  };
}
