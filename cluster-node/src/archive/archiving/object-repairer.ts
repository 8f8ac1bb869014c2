import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Logger } from 'pino';
import { decodeSegment, type Segment } from '../../log/segment.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { unlessMalformed } from '../../log/unless-malformed.ts';
import { objectNamed } from '../../store/archive-blocks.ts';
import { noteStayingBodies } from '../../store/erasure-notes/archived-remains.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { BrokenObjects } from '../broken-objects.ts';
import { hasKind, type Segments, withBodies } from '../objects.ts';
import { type ErasedEverywhere, erasableBodies } from './erasable-bodies.ts';
import type { ObjectUpdater } from './object-updater.ts';

/**
 * The most objects marked as broken that one pass examines. If a whole bucket is lost, there are far too many to
 * request all of them in each pass.
 */
const passObjects = 16;

export interface ObjectRepairerParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly erasedEverywhere: ErasedEverywhere;
  readonly broken: BrokenObjects;
  readonly updater: ObjectUpdater;
  /** Fetches other nodes' replicas of a segment. */
  readonly copies: CopySource;
  /** Runs `work` while no other work of this node changes the archive. */
  readonly inTurn: <Result>(work: () => Promise<Result>) => Promise<Result>;
  readonly hash: TreeHash;
  readonly logger: Logger;
}

/**
 * Examines broken objects until they are intact again. An object becomes intact if a node still had the bodies, an
 * operator has restored the object, or the lost messages were erased. The repairer then applies the erasures that
 * happened while the object was broken.
 */
export class ObjectRepairer {
  readonly #parts: ObjectRepairerParts;
  /** The broken object that was examined last. */
  #last = '';

  constructor(parts: ObjectRepairerParts) {
    this.#parts = parts;
  }

  /** Examines the objects that reads have reported. */
  async examineSuspects(stop: AbortSignal): Promise<void> {
    const { broken } = this.#parts;
    for (const name of broken.suspects) {
      if (stop.aborted) return;
      await this.#repair(name, stop).finally(() => broken.dropSuspect(name));
    }
  }

  /**
   * Examines the next objects that are marked as broken. Returns whether an object was repaired, in which case the
   * other objects can probably be repaired too.
   */
  async examineNoted(stop: AbortSignal): Promise<boolean> {
    const { broken } = this.#parts;
    const following = broken.names(passObjects, this.#last);
    const before = broken.count;
    for (const name of new Set([...following, ...broken.names(passObjects)].slice(0, passObjects))) {
      if (stop.aborted) break;
      this.#last = name;
      await this.#repair(name, stop);
    }
    return broken.count < before;
  }

  async #repair(name: string, stop: AbortSignal): Promise<void> {
    const { inTurn } = this.#parts;
    const lacking = await inTurn(() => this.#update(name, new Map()));
    // The peers are asked outside `inTurn`, because erasures must not wait for a slow peer.
    const copies = new Map<number, Segment>();
    for (const segment of lacking) {
      const copy = stop.aborted ? undefined : await this.#fromPeers(segment, stop);
      // A node removes all bodies of a block together, so the peers will not have the other segments either.
      if (copy === undefined) break;
      copies.set(copy.firstSeq, copy);
    }
    if (copies.size > 0) await inTurn(() => this.#update(name, copies));
  }

  /** Returns the segments whose bodies are still missing. */
  async #update(name: string, copies: Segments): Promise<readonly Segment[]> {
    const { store, broken, updater, erasedEverywhere, hash, logger } = this.#parts;
    const object = updater.local(() => objectNamed(store.flushed, name));
    if (object === 'damaged') return [];
    // After a fork, the log may no longer have this object.
    if (object !== undefined) {
      const { erases, staying } = await erasableBodies(store.flushed, erasedEverywhere, object);
      const segments = object.segments.map((local) => withBodies(local, copies, hash));
      const { isBroken, lacking } = await updater.update({ ...object, segments }, { stores: true, erases });
      if (isBroken || object.isIncomplete) return lacking;
      // Erasing comes after storing, because erasing removes orphans, which may have had the last copy of a body.
      if (erases.size > 0 && (await updater.erase(object, erases)).isBroken) return [];
      // While the object was broken, its notes about erased messages were deleted. The bodies that stay need a new
      // note.
      if (staying.size > 0) await store.maintain((batch) => noteStayingBodies(batch, object));
    }
    if (await broken.set(name, false)) logger.info({ object: name }, 'a broken object of the archive is whole again');
    return [];
  }

  /** Returns the segment with all its bodies, verified; undefined if no peer has them. */
  async #fromPeers(local: Segment, stop: AbortSignal): Promise<Segment | undefined> {
    const { copies, hash } = this.#parts;
    for await (const copy of copies(local.origin, local.firstSeq)) {
      if (stop.aborted) break;
      if ('refusal' in copy) continue;
      // A peer that is missing the bodies too sends the segment without them.
      const restored = unlessMalformed(() =>
        withBodies(local, new Map([[local.firstSeq, decodeSegment(copy.bytes)]]), hash),
      );
      if (restored !== undefined && !hasKind(restored, 'archived')) return restored;
    }
    return undefined;
  }
}
