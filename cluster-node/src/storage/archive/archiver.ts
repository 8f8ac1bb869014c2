import { setImmediate as nextTurn } from 'node:timers/promises';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { BackgroundTask } from '../../background-task.ts';
import type { Segment } from '../../replication/wire/segment.ts';
import { firstArchived, forgetArchived, useArchive } from '../retention/archived-remains.ts';
import { applyRemovals, type Removal, removableBodies, removalOf } from '../retention/body-remover.ts';
import type { UnfinishedWork } from '../retention/unfinished-work.ts';
import { DataDamage } from '../store/damage.ts';
import type { LogStore } from '../store/log-store.ts';
import { treeOf } from '../store/stored-log.ts';
import type { Archive } from './archive.ts';
import { type ArchivedObject, blockEntries, blockStart, namesOfErased, objectsOf } from './blocks.ts';
import { eraseFromObject, readStoredObject, storeObject } from './objects.ts';
import { type OldBlock, OldBlocks } from './old-blocks.ts';
import { removeOrphans } from './orphans.ts';
import { readUploaded, writeUploaded } from './progress.ts';

/** When bodies are removed from this node. */
export interface RemovalOptions {
  /** Bytes that the node's database may use. The oldest bodies are removed beyond that. */
  readonly maxDiskBytes?: number | undefined;
  readonly removeAfterSeconds?: number | undefined;
}

export interface ArchiverParts {
  readonly archive: Archive;
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  /** Bytes that the database uses now, without free space in its file. */
  readonly usedBytes: () => number;
  /** The log that this node writes. */
  readonly ownOrigin: string;
  readonly options: RemovalOptions;
  /** While the archive is being copied, it must not change. The node only notes what it has to erase from the copy. */
  readonly isReadOnly?: boolean;
  readonly work: Pick<UnfinishedWork, 'isKnown' | 'isNeeded'>;
  readonly hash: TreeHash;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for segments that could not be read. */
  readonly onDamage: (damage: DataDamage) => void;
  /** Called after bodies were erased from the archive, so that no copy of them stays in memory. */
  readonly onErased: () => void;
}

/** Time between passes in milliseconds. One that finds nothing to do takes a tenth of a millisecond. */
const pauseMs = 250;
/** Time after a failure, in milliseconds. */
const retryMs = 1_000;
/** Time between two passes that erase bodies, in milliseconds. Messages that expire one after another are in the same objects. */
const erasePauseMs = 5_000;
/** Time after which all logs are searched again for bodies that had to stay, in milliseconds. */
const searchAgainMs = 10 * 60_000;
/** Time between two searches for orphans, and after one that failed, in milliseconds. Each reads the descriptions of all objects. */
const orphansMs = 24 * 3_600_000;
const orphansRetryMs = 60_000;
/** Time until the database shows removals, in milliseconds. It receives changes a quarter of a second after the journal. */
const shownMs = 500;
/**
 * Bytes of segments that are stored at the same time, and as many that are removed. While one object is on its way, the node prepares the next. A
 * single block can have more: up to 16 MiB.
 */
const batchBytes = 8 * 1024 * 1024;
/** Blocks in a batch, if their messages are short. */
const batchBlocks = 16;
/** Bytes of segments to verify before other work of the node continues: a millisecond. */
const sliceBytes = 512 * 1024;

/** Bodies that can be removed, by segment. */
interface Removable {
  readonly block: OldBlock;
  readonly object: ArchivedObject;
  readonly seqs: ReadonlyMap<Segment, readonly number[]>;
}

/**
 * Connects a node with the archive, in the background:
 *
 * - It stores this node's own log, block by block. Other nodes do the same with theirs, so each object is usually stored once.
 * - It removes old bodies from the disk, after they were read back from the archive and verified. If the archive lacks any of them, this
 *   node stores them first, also those of other nodes' logs.
 * - It erases from the archive what was erased on this node. So every node cleans up what it has stored.
 * - It removes what interrupted writes have left.
 */
export class Archiver implements Stoppable {
  readonly name = 'archiver';
  readonly #task: BackgroundTask;
  readonly #orphansTask: BackgroundTask;
  /** Counts since the start. */
  readonly counts = { uploads: 0, uploadedBytes: 0, removedBytes: 0, failures: 0 };
  readonly #parts: ArchiverParts;
  readonly #blocks: OldBlocks;
  /** The end of the blocks of this node's own log that are on their way to the archive. */
  #uploadsEnd = 0;
  #searchAgainAtMs = 0;
  #eraseAtMs = 0;
  /** Removals that the database may not show yet, oldest first. */
  #removals: { readonly ms: number; readonly bytes: number }[] = [];
  #isNoting = false;

  constructor(parts: ArchiverParts) {
    this.#parts = parts;
    this.#blocks = new OldBlocks(parts.store.flushed, parts.onDamage);
    this.#task = new BackgroundTask({
      name: this.name,
      everyMs: pauseMs,
      retryMs,
      run: (stop) => this.#run(stop),
      activity: 'archiving',
      logger: parts.logger,
    });
    this.#orphansTask = new BackgroundTask({
      name: 'archive orphans',
      everyMs: orphansMs,
      retryMs: orphansRetryMs,
      run: async (stop) => {
        await removeOrphans({ ...parts, data: parts.store.flushed }, stop);
        return undefined;
      },
      activity: 'removing orphans from the archive',
      logger: parts.logger,
    });
  }

  start(): void {
    this.#task.start();
    if (this.#parts.isReadOnly !== true) this.#orphansTask.start(retryMs);
  }

  /** Waits for the blocks in progress. */
  async stop(): Promise<void> {
    await Promise.all([this.#task.stop(), this.#orphansTask.stop()]);
  }

  async #run(stop: AbortSignal): Promise<undefined> {
    try {
      while (!stop.aborted && (await this.step()));
    } catch (error) {
      this.counts.failures += 1;
      throw error;
    }
  }

  /** Erases what is due, or else stores and removes some blocks. Returns whether more may be left to do. */
  async step(): Promise<boolean> {
    // From now on, this node notes what it erases, also from objects that other nodes have stored.
    if (!this.#isNoting) await this.#parts.store.maintain(useArchive);
    this.#isNoting = true;
    if (this.#parts.isReadOnly === true) return false;
    // Never while a body is on its way to the archive, which would then keep it.
    if (await this.#erase()) return true;
    const worked = await allOf([this.#upload(), this.#remove()]);
    return worked.includes(true);
  }

  async #erase(): Promise<boolean> {
    const { store, clock, archive, onErased } = this.#parts;
    if (clock.monotonicMs() < this.#eraseAtMs) return false;
    const found = firstArchived(store.flushed, (seq) => blockStart(seq) + blockEntries);
    if (found === undefined) {
      this.#eraseAtMs = clock.monotonicMs() + erasePauseMs;
      return false;
    }
    const { origin, seqs } = found;
    const names = new Set(
      seqs.flatMap((seq) => this.#unlessDamaged(() => namesOfErased(store.flushed, origin, seq)) ?? []),
    );
    const tree = treeOf(store.flushed, origin);
    for (const name of names) await eraseFromObject(archive, name, new Set(seqs), (seq) => tree.node(0, seq));
    onErased();
    await store.maintain((batch) => forgetArchived(batch, origin, seqs));
    return true;
  }

  async #upload(): Promise<boolean> {
    const { store, archive, ownOrigin, hash } = this.#parts;
    const start = readUploaded(store.flushed, ownOrigin);
    const objects: ArchivedObject[] = [];
    let end = start;
    for (let bytes = 0; bytes < batchBytes && end < start + batchBlocks * blockEntries; end += blockEntries) {
      const found = this.#objectsOf(ownOrigin, end);
      if (found === undefined) break;
      objects.push(...found);
      bytes += found.reduce((sum, { segments }) => sum + bytesOf(segments), 0);
    }
    this.#uploadsEnd = end;
    if (end === start) return false;
    await allOf(objects.map(async (object) => this.#countUpload(await storeObject(archive, object, hash))));
    await store.maintain((batch) => writeUploaded(batch, ownOrigin, end));
    return true;
  }

  async #remove(): Promise<boolean> {
    const { options, work } = this.#parts;
    if (!work.isKnown || (options.maxDiskBytes ?? options.removeAfterSeconds) === undefined) return false;
    const removable = await this.#oldest();
    await allOf((removable ?? []).map((one) => this.#removeObject(one)));
    return removable !== undefined;
  }

  /** What can be removed of the oldest blocks, up to the limit of a batch. Undefined if no block has to leave this node. */
  async #oldest(): Promise<Removable[] | undefined> {
    const { clock, options, work, usedBytes, ownOrigin, store } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#searchAgainAtMs) {
      this.#blocks.startOver();
      this.#searchAgainAtMs = nowMs + searchAgainMs;
    }
    this.#removals = this.#removals.filter(({ ms }) => nowMs - ms < shownMs);
    const used = usedBytes() - this.#removals.reduce((sum, { bytes }) => sum + bytes, 0);
    const tooMany = used - (options.maxDiskBytes ?? Number.POSITIVE_INFINITY);
    const dueMs = clock.wallMs() - (options.removeAfterSeconds ?? Number.POSITIVE_INFINITY) * 1_000;
    if (tooMany <= 0 && options.removeAfterSeconds === undefined) return undefined;
    const uploaded = readUploaded(store.flushed, ownOrigin);
    const found: Removable[] = [];
    let [blocks, bytes] = [0, 0];
    await this.#blocks.search();
    for (; blocks < batchBlocks && bytes < batchBytes; blocks++) {
      const block = this.#blocks.oldest;
      if (block === undefined || (bytes >= tooMany && hlcMs(block.hlc) >= dueMs)) break;
      if (block.origin === ownOrigin && block.start >= uploaded && block.start < this.#uploadsEnd) break;
      for (const object of this.#objectsOf(block.origin, block.start) ?? []) {
        const all = object.segments.map((segment) => [segment, removableBodies(segment, work)] as const);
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
    const { archive, store, hash, clock } = this.#parts;
    try {
      const { stored, written } = await readStoredObject(archive, object, hash);
      this.#countUpload(written);
      const removals: Removal[] = [];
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
      this.#blocks.putBack(block);
      throw error;
    }
  }

  #countUpload(bytes: number): void {
    if (bytes > 0) this.counts.uploads += 1;
    this.counts.uploadedBytes += bytes;
  }

  #objectsOf(origin: string, start: number): ArchivedObject[] | undefined {
    return this.#unlessDamaged(() => objectsOf(this.#parts.store.flushed, origin, start));
  }

  /** Reports damage and returns undefined. The repair takes less time than the next search. */
  #unlessDamaged<Result>(read: () => Result): Result | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof DataDamage)) throw error;
      this.#parts.onDamage(error);
      return undefined;
    }
  }
}

function bytesOf(segments: readonly Segment[]): number {
  return segments.reduce((sum, { bytes }) => sum + bytes.length, 0);
}

/** Like `Promise.all`, but waits for all of them before it rejects. */
async function allOf<Result>(promises: readonly Promise<Result>[]): Promise<Result[]> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
