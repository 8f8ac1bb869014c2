import { setImmediate as nextTurn } from 'node:timers/promises';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { onlyWhile } from '../../background/only-while.ts';
import type { Task } from '../../background/scheduler.ts';
import type { Segment } from '../../log/segment.ts';
import type { CopySource } from '../../log/segment-copies.ts';
import { applyRemovals, removableBodies, removalOf } from '../../retention/body-remover.ts';
import type { UnfinishedWork } from '../../retention/unfinished-work.ts';
import { type ArchivedObject, blockEntries, nextBlock, objectsOf } from '../../store/archive-blocks.ts';
import { DataCorruption, unlessCorrupted } from '../../store/corruption.ts';
import { useArchive } from '../../store/erasure-notes/archived-remains.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { Rewrite } from '../../store/replace-segments.ts';
import { segmentAt, treeOf } from '../../store/stored-log.ts';
import { readBack } from '../objects.ts';
import type { ErasedEverywhere } from './erasable-bodies.ts';
import { ObjectEraser, type ObjectEraserParts } from './object-eraser.ts';
import { ObjectRepairer } from './object-repairer.ts';
import { ObjectUpdater, type ObjectUpdaterParts } from './object-updater.ts';
import { type OldBlock, OldBlocks } from './old-blocks.ts';
import { removeOrphans } from './orphans.ts';
import { readUploaded, writeUploaded } from './progress.ts';

/** When bodies are removed from this node. */
export interface RemovalOptions {
  /** Bytes that the node's database may use. The oldest bodies are removed beyond that. */
  readonly maxDiskBytes?: number | undefined;
  readonly removeAfterSeconds?: number | undefined;
}

export interface ArchiverParts extends ObjectUpdaterParts, Pick<ObjectEraserParts, 'expiryPauseMs'> {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  /** Bytes that the database uses now, without free space in its file. */
  readonly usedBytes: () => number;
  /** The log that this node writes. */
  readonly ownOrigin: string;
  readonly options: RemovalOptions;
  /**
   * While the archive is being copied, it must not change. The node only records what it has to erase from the copy.
   */
  readonly isReadOnly?: boolean;
  /** While this returns false, only requested erasures remove anything from the disk or the archive. */
  readonly mayEraseByRule?: () => boolean;
  readonly work: Pick<UnfinishedWork, 'isKnown' | 'isNeeded'>;
  readonly clock: Clock;
  /** Fetches other nodes' replicas of a segment. */
  readonly copies: CopySource;
  readonly erasedEverywhere: ErasedEverywhere;
  /**
   * If this node's copy of a log ends inside a pruned range of the other members, returns where that pruned range
   * begins.
   */
  readonly overtakenFrom?: (origin: string) => number | undefined;
}

/** Time between passes in milliseconds. A pass that finds nothing to do takes a tenth of a millisecond. */
const pauseMs = 250;
/** Pause after a failed step, and before the first repair and the first search for orphans, in milliseconds. */
const retryMs = 1_000;
/** Time between two looks at the broken objects, in milliseconds. */
const repairMs = 15_000;
/**
 * Time in milliseconds from the end of a search for removable bodies until all logs are searched from their start
 * again. The new search finds the bodies that could not be removed before, for example because a job needed them.
 */
const searchAgainMs = 10 * 60_000;
/**
 * Time between two searches for orphans, and after one that failed, in milliseconds. Each reads the descriptions of all
 * objects.
 */
const orphansMs = 24 * 3_600_000;
const orphansRetryMs = 60_000;
/** Time until `usedBytes` shows removals, in milliseconds. The database gets changes 250 ms after the journal. */
const shownMs = 500;
/**
 * The most bytes of segments that one step uploads. The same limit applies to removals. While one object is on its way,
 * the node prepares the next. A single block can exceed this: it has up to 16 MiB, and its large messages.
 */
const batchBytes = 8 * 1024 * 1024;
/** The most blocks that one step uploads or removes. With long messages, `batchBytes` ends the step earlier. */
const batchBlocks = 16;
/** Bytes of segments to verify before other work of the node continues: a millisecond. */
const sliceBytes = 512 * 1024;

const storing = { stores: true, erases: new Set<number>() };

/** Bodies that can be removed, by segment. */
interface Removable {
  readonly block: OldBlock;
  readonly object: ArchivedObject;
  readonly seqs: ReadonlyMap<Segment, readonly number[]>;
}

/**
 * Connects a node with the archive, in the background:
 *
 * - It stores this node's own log, block by block. Other nodes do the same with their logs, so each object is usually
 *   stored once.
 * - It removes old bodies from the disk, after they were read back from the archive and verified. If the archive is
 *   missing such a body, this node uploads it first, even if it belongs to another node's log.
 * - It erases from the archive what was erased on request, or has expired on every member.
 * - It repairs broken objects, and removes what interrupted writes have left.
 */
export class Archiver {
  /** Counts since the start. */
  readonly counts = { uploads: 0, uploadedBytes: 0, removedBytes: 0, failures: 0 };
  readonly #parts: ArchiverParts;
  readonly #blocks: OldBlocks;
  readonly #updater: ObjectUpdater;
  readonly #eraser: ObjectEraser;
  readonly #repairer: ObjectRepairer;
  /** Resolves when the work that `#inTurn` has queued is done. That is at most the work of one step and one repair. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The end of the blocks of this node's own log that are on their way to the archive. */
  #uploadsEnd = 0;
  /** Undefined until the search has passed all blocks that are due, which can take long in a large database. */
  #searchAgainAtMs: number | undefined;
  /** A failed read wakes the repair task, but objects that are already marked as broken wait until this time. */
  #repairAtMs = 0;
  /** Removals that the database may not show yet, oldest first. */
  #removals: { readonly ms: number; readonly bytes: number }[] = [];
  #isNoting = false;

  constructor(parts: ArchiverParts) {
    this.#parts = parts;
    this.#blocks = new OldBlocks(parts.store.flushed, parts.onCorruption);
    const updater = new ObjectUpdater(parts);
    this.#updater = updater;
    this.#eraser = new ObjectEraser({ ...parts, updater });
    this.#repairer = new ObjectRepairer({ ...parts, updater, inTurn: (work) => this.#inTurn(work) });
  }

  tasks(): Task[] {
    const parts = this.#parts;
    const archiving: Task = {
      name: 'archiving',
      everyMs: pauseMs,
      retryMs,
      step: (stop) => this.#repeat(() => this.step(), stop),
    };
    const repairing: Task = {
      name: 'repairing objects of the archive',
      everyMs: repairMs,
      firstMs: retryMs,
      step: (stop) => this.#repeat(() => this.repair(stop), stop),
      hurryWith(hurry) {
        parts.broken.onSuspect = () => hurry(pauseMs);
      },
    };
    const removingOrphans: Task = {
      name: 'removing orphans from the archive',
      everyMs: orphansMs,
      firstMs: retryMs,
      retryMs: orphansRetryMs,
      step: async (stop) => void (await removeOrphans(parts, stop)),
    };
    if (parts.isReadOnly === true) return [archiving];
    return [archiving, repairing, onlyWhile(() => this.#mayEraseByRule, removingOrphans)];
  }

  /** For how long the oldest work has been due, in milliseconds: a block that is not stored, or an erasure. */
  get backlogMs(): { readonly storing: number; readonly erasing: number } {
    const { store, ownOrigin, clock } = this.#parts;
    const end = readUploaded(store.flushed, ownOrigin) + blockEntries;
    // If the block's last segment is corrupted, the block waits for the repair. The block's first segment then gives
    // the block's age.
    const last = unlessCorrupted(() => ({ segment: segmentAt(store.flushed, ownOrigin, end - 1) })) ?? {
      segment: unlessCorrupted(() => segmentAt(store.flushed, ownOrigin, end - blockEntries)),
    };
    const storing = last.segment === undefined ? 0 : Math.max(0, clock.wallMs() - hlcMs(last.segment.head.hlc));
    return { storing, erasing: this.#eraser.backlogMs };
  }

  /**
   * Gives each kind of work one turn, even if another kind fails, and then rejects with the first failure. Returns
   * whether more may be left to do.
   */
  async step(): Promise<boolean> {
    // From now on, this node records what it erases, including bodies in objects that other nodes have stored.
    if (!this.#isNoting) await this.#parts.store.maintain(useArchive);
    this.#isNoting = true;
    if (this.#parts.isReadOnly === true) return false;
    const worked = await allOf([
      this.#inTurn(() => this.#eraser.eraseUrgent()),
      this.#inTurn(async () => this.#mayEraseByRule && this.#eraser.eraseExpired()),
      this.#inTurn(async () => this.#mayEraseByRule && this.#eraser.erasePruned()),
      this.#inTurn(async () => (await allOf([this.#upload(), this.#remove()])).includes(true)),
    ]);
    return worked.includes(true);
  }

  /** Examines objects that reads have reported, and some of the broken objects. Returns whether to go on at once. */
  async repair(stop: AbortSignal): Promise<boolean> {
    const { clock } = this.#parts;
    await this.#repairer.examineSuspects(stop);
    if (clock.monotonicMs() < this.#repairAtMs) return false;
    this.#repairAtMs = clock.monotonicMs() + repairMs / 2;
    const hasRepaired = await this.#repairer.examineNoted(stop);
    if (hasRepaired) this.#repairAtMs = 0;
    return hasRepaired;
  }

  get #mayEraseByRule(): boolean {
    return this.#parts.mayEraseByRule?.() ?? true;
  }

  async #repeat(work: () => Promise<boolean>, stop: AbortSignal): Promise<undefined> {
    try {
      while (!stop.aborted && (await work()));
    } catch (error) {
      this.counts.failures += 1;
      throw error;
    }
  }

  /** Runs work on the archive in sequence. If a body were erased during its upload, the archive would keep it. */
  #inTurn<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  async #upload(): Promise<boolean> {
    const { store, ownOrigin } = this.#parts;
    const start = readUploaded(store.flushed, ownOrigin);
    const objects: ArchivedObject[] = [];
    let end = start;
    for (let bytes = 0; bytes < batchBytes && end < start + batchBlocks * blockEntries;) {
      const found = this.#objectsOf(ownOrigin, end);
      if (found === undefined) break;
      objects.push(...found);
      bytes += found.reduce((sum, { segments }) => sum + bytesOf(segments), 0);
      end = nextBlock(store.flushed, ownOrigin, end);
    }
    this.#uploadsEnd = end;
    if (end === start) return false;
    await allOf(
      objects.map(async (object) => this.#countUpload((await this.#updater.update(object, storing)).written)),
    );
    await store.maintain((batch) => writeUploaded(batch, ownOrigin, end));
    return true;
  }

  async #remove(): Promise<boolean> {
    const { options, work } = this.#parts;
    if (!this.#mayEraseByRule) return false;
    if (!work.isKnown || (options.maxDiskBytes ?? options.removeAfterSeconds) === undefined) return false;
    const removable = await this.#oldest();
    await allOf((removable ?? []).map((one) => this.#removeObject(one)));
    return removable !== undefined;
  }

  /**
   * What can be removed of the oldest blocks, up to the limit of a batch. Undefined if no block has to leave this node.
   */
  async #oldest(): Promise<Removable[] | undefined> {
    const { clock, options, work, usedBytes, ownOrigin, store } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (this.#searchAgainAtMs !== undefined && nowMs >= this.#searchAgainAtMs) {
      this.#blocks.startOver();
      this.#searchAgainAtMs = undefined;
    }
    this.#removals = this.#removals.filter(({ ms }) => nowMs - ms < shownMs);
    const used = usedBytes() - this.#removals.reduce((sum, { bytes }) => sum + bytes, 0);
    const tooMany = used - (options.maxDiskBytes ?? Number.POSITIVE_INFINITY);
    const dueMs = clock.wallMs() - (options.removeAfterSeconds ?? Number.POSITIVE_INFINITY) * 1_000;
    if (tooMany <= 0 && options.removeAfterSeconds === undefined) return undefined;
    const uploaded = readUploaded(store.flushed, ownOrigin);
    const found: Removable[] = [];
    let blocks = 0;
    let bytes = 0;
    await this.#blocks.search();
    for (; blocks < batchBlocks && bytes < batchBytes; blocks++) {
      const block = this.#blocks.oldest;
      if (block === undefined || (bytes >= tooMany && hlcMs(block.hlc) >= dueMs)) {
        this.#searchAgainAtMs ??= nowMs + searchAgainMs;
        break;
      }
      const isBeingUploaded = block.origin === ownOrigin && block.start >= uploaded && block.start < this.#uploadsEnd;
      if (isBeingUploaded) break;
      for (const object of this.#objectsOf(block.origin, block.start) ?? []) {
        const all = this.#updater.local(() => object.segments.map((one) => [one, removableBodies(one, work)] as const));
        if (all === 'damaged') continue;
        const seqs = new Map(all.filter(([, ofSegment]) => ofSegment.length > 0));
        if (seqs.size > 0) found.push({ block, object, seqs });
        bytes += bytesOf([...seqs.keys()]);
      }
      await this.#blocks.take(block);
      await nextTurn();
    }
    return blocks === 0 ? undefined : found;
  }

  async #removeObject({ block, object, seqs }: Removable): Promise<void> {
    const { archive, store, hash, clock, onCorruption } = this.#parts;
    try {
      const { stored: before, written, isBroken } = await this.#updater.update(object, storing);
      this.#countUpload(written);
      // The bodies of a broken object stay on this node, until a search after its repair finds them again.
      if (isBroken) return;
      const stored = written === 0 ? before : await readBack(archive, object);
      const removals: Rewrite[] = [];
      let verified = 0;
      for (const [segment, ofSegment] of seqs) {
        const tree = treeOf(store.flushed, segment.origin);
        const removal = removalOf(segment, ofSegment, stored.get(segment.firstSeq), tree, hash);
        if (removal !== undefined) removals.push(removal);
        verified += segment.bytes.length;
        if (verified < sliceBytes) continue;
        await nextTurn();
        verified = 0;
      }
      const bytes = await store.maintain((batch) => applyRemovals(batch, removals));
      this.#removals.push({ ms: clock.monotonicMs(), bytes });
      this.counts.removedBytes += bytes;
    } catch (error) {
      if (error instanceof DataCorruption) return onCorruption(error);
      this.#blocks.putBack(block);
      throw error;
    }
  }

  #countUpload(bytes: number): void {
    if (bytes > 0) this.counts.uploads += 1;
    this.counts.uploadedBytes += bytes;
  }

  /** Undefined if the block cannot be stored now. */
  #objectsOf(origin: string, start: number): ArchivedObject[] | undefined {
    // The other members have pruned this block and erased it from the archive. This node is about to prune it too.
    if (start + blockEntries > (this.#parts.overtakenFrom?.(origin) ?? Number.POSITIVE_INFINITY)) return undefined;
    const objects = this.#updater.local(() => objectsOf(this.#parts.store.flushed, origin, start));
    return objects === 'damaged' ? undefined : objects;
  }
}

function bytesOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes.length, 0);
}

/** Like `Promise.all`, but waits for all promises to settle before it rejects. */
async function allOf<Result>(promises: readonly Promise<Result>[]): Promise<Result[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
