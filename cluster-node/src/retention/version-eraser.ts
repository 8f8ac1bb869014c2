import { setImmediate as nextTurn } from 'node:timers/promises';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Task } from '../background/scheduler.ts';
import { type ErasedVersions, includesAuthor, type Versions } from '../views/erasure/erased-versions.ts';
import type { OrderPosition } from '../views/postings.ts';
import { type ErasingNode, onDemand } from './further-erasures.ts';

/**
 * Erases the *versions*, the earlier messages of a key, that this node has. There can be any number, so they are erased
 * in parts, between which the node serves other requests. `beforePart` can end the work by throwing.
 */
export async function eraseVersions(node: ErasingNode, versions: Versions, beforePart: () => void): Promise<void> {
  const { author, key } = versions;
  let before: OrderPosition | undefined = versions.before;
  while (before !== undefined) {
    beforePart();
    const part = node.views.earlierOfKey(key, before).take(limits.idsPerRead).toArray();
    const ids = part.filter(({ entry }) => includesAuthor(versions, entry.author)).map(({ id }) => id);
    await (ids.length === 0 ? nextTurn() : node.erase(author, ids, { acks: 1, timeoutMs: 0 }));
    before = part.at(-1)?.entry;
  }
}

/**
 * Erases the versions that the node which accepted their erasure had not received yet. The task writes ordinary
 * erasures, so subscribers are told. Several nodes may write the same erasures, which does no harm.
 */
export function versionEraser(node: ErasingNode, erased: ErasedVersions): Task {
  return {
    ...onDemand((wake) => {
      erased.onDue = wake;
    }),
    name: 'erasing earlier versions of erased messages',
    step: (stop) => eraseDue(node, erased.due, stop),
  };
}

async function eraseDue(node: ErasingNode, due: Map<string, Versions>, stop: AbortSignal): Promise<undefined> {
  for (const [name, versions] of due) {
    due.delete(name);
    try {
      await eraseVersions(node, versions, () => stop.throwIfAborted());
    } catch (error) {
      // The failed erasure moves to the end of the map, so that corrupted data does not hold up the others.
      due.getOrInsert(name, versions);
      throw error;
    }
  }
}
