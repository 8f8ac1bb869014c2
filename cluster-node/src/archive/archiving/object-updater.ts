import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Logger } from 'pino';
import type { ArchivedObject } from '../../store/archive-blocks.ts';
import { type DataCorruption, orCorrupted } from '../../store/corruption.ts';
import { type Archive, absentName } from '../archive.ts';
import { isArchiveFailure } from '../archive-failure.ts';
import type { BrokenObjects } from '../broken-objects.ts';
import { type Goal, hasKind, type UpdatedObject, updateObject } from '../objects.ts';

export interface ObjectUpdaterParts {
  readonly archive: Archive;
  readonly broken: BrokenObjects;
  readonly hash: TreeHash;
  readonly logger: Logger;
  /** Called for segments that could not be read. */
  readonly onCorruption: (corruption: DataCorruption) => void;
  /** Called after bodies were erased from the archive, so that no copy of them stays in memory. */
  readonly onErased: () => void;
}

/**
 * Updates objects for the background work. An object that is broken does not make a call fail: it is marked as broken,
 * so that the caller can go on with the next object. Calls reject if the archive as a whole cannot be used.
 */
export class ObjectUpdater {
  readonly #parts: ObjectUpdaterParts;

  constructor(parts: ObjectUpdaterParts) {
    this.#parts = parts;
  }

  update(object: ArchivedObject, goal: Goal): Promise<UpdatedObject> {
    const { archive, hash } = this.#parts;
    return this.#noting(object, () => updateObject(archive, object, goal, hash));
  }

  /** Removes bodies from an object, from its orphans, and from writes that are on their way. */
  async erase(object: ArchivedObject, erases: Goal['erases']): Promise<UpdatedObject> {
    const { archive, hash, onErased } = this.#parts;
    try {
      return await this.#noting(object, async () => {
        await archive.purge(object.name);
        return updateObject(archive, object, { stores: false, erases }, hash);
      });
    } finally {
      onErased();
    }
  }

  /** Removes an object with its orphans, and stops writes that are on their way. */
  async remove(name: string): Promise<void> {
    const { archive, onErased } = this.#parts;
    await archive.purge(name);
    const found = await archive.get(name);
    if (found !== undefined) await archive.delete(name, found).finally(onErased);
  }

  /** Reads from the node's own data. If that is corrupted, reports the corruption and returns `'damaged'`. */
  local<Result>(read: () => Result): Result | 'damaged' {
    return orCorrupted(read, this.#parts.onCorruption);
  }

  async #noting({ name, segments }: ArchivedObject, run: () => Promise<UpdatedObject>): Promise<UpdatedObject> {
    let reason = 'It is corrupted, or lacks bodies that this node has removed.';
    const updated = await run().catch(async (error: unknown): Promise<UpdatedObject> => {
      if (!isArchiveFailure(error) || !(await this.#isUnreadable(name))) throw error;
      reason = error instanceof Error ? error.message : String(error);
      const lacking = segments.filter((segment) => hasKind(segment, 'archived'));
      return { stored: new Map(), written: 0, lacking, isBroken: true };
    });
    if (updated.isBroken && (await this.#parts.broken.set(name, true))) {
      this.#parts.logger.error({ object: name, reason }, 'an object of the archive is broken');
    }
    return updated;
  }

  /** Whether the archive responds to other reads, but not to reads of this object, as after a move to cold storage. */
  async #isUnreadable(name: string): Promise<boolean> {
    const responds = (to: string): Promise<boolean> =>
      this.#parts.archive.get(to).then(
        () => true,
        () => false,
      );
    return (await responds(absentName)) && !(await responds(name));
  }
}
