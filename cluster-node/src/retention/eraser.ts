import { setImmediate as nextTurn } from 'node:timers/promises';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Hurry, Pause, Task } from '../background/scheduler.ts';
import type { Segment } from '../log/segment.ts';
import type { Batch } from '../store/batch.ts';
import type { DataCorruption } from '../store/corruption.ts';
import { wasRequested } from '../store/erasure-notes/erased-on-request.ts';
import { forgetRemains, noteRemains, remains } from '../store/erasure-notes/remains.ts';
import type { Indexes } from '../store/indexes/indexes.ts';
import type { TableKey } from '../store/key-value.ts';
import type { LogStore } from '../store/log-store.ts';
import { forgetCorruptedBytes } from '../store/quarantine.ts';
import { entryIn, segmentAt } from '../store/stored-log.ts';
import type { DueErasure, RequestedErasures } from '../views/erasure/requested-erasures.ts';
import { locate } from '../views/reading/locate.ts';
import { resultPositions } from '../views/records/job-results.ts';
import { Slice } from './slice.ts';
import { noWork } from './unfinished-work.ts';

/** Time between two passes, in milliseconds. A pass wipes the files, and repeats a transaction that has failed. */
const passEveryMs = 500;
/**
 * Delay in milliseconds before erasing messages that were not erased in the transaction of their request. Requests that
 * arrive within this time share one transaction.
 */
const gatherMs = 5;
/**
 * Messages that one transaction erases. Each may need a segment of 64 KiB to be rewritten, and commits wait meanwhile.
 */
const maxIds = 16;
/** Time until the retry of messages whose erasure failed because of corruption, in milliseconds. */
const corruptedRetryMs = 60_000;
/** Time between two passes of a node that has never erased a message, in milliseconds. */
const idleMs = 3_600_000;
/**
 * Wiping overwrites all free space in the files, whether one message was erased or a thousand. So erasures that follow
 * each other closely share one wipe: wipes are at least 2 s apart, and take at most a fifth of the time.
 */
const minWipePauseMs = 2_000;
const wipePauseFactor = 4;

export interface EraserParts {
  readonly erasures: RequestedErasures;
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  /**
   * Overwrites what deleted values left in the node's files. `locations` are the tables and keys of the deleted values.
   */
  readonly wipe: (locations: readonly TableKey[], stop: AbortSignal) => Promise<void>;
  readonly hash: TreeHash;
  readonly clock: Clock;
  /** Called for segments that could not be read. */
  readonly onCorruption: (corruption: DataCorruption) => void;
}

/**
 * Removes from this node's disk, in the background, the bodies of messages whose erasure was requested. If a message
 * was a job, its results are removed too. The bodies leave the store first, and are then wiped from the unused parts of
 * the store's files.
 */
export class Eraser implements Task {
  readonly name = 'erasing requested messages';
  readonly everyMs = passEveryMs;
  /** Bodies removed since the start. */
  erased = 0;
  readonly #parts: EraserParts;
  /** The messages of the last transaction if it failed. */
  #failed: readonly DueErasure[] = [];
  /** The ids in transactions that found corruption, and when they are tried again. */
  readonly #corrupted = new Set<string>();
  #retryAtMs = 0;
  /** When the files may be wiped again. */
  #wipeAtMs = 0;

  constructor(parts: EraserParts) {
    this.#parts = parts;
  }

  hurryWith(hurry: Hurry): void {
    this.#parts.erasures.onDue = () => hurry(gatherMs);
  }

  async step(stop: AbortSignal): Promise<Pause> {
    const { erasures, store } = this.#parts;
    // A failed transaction changed nothing; the next pass repeats it.
    while (!stop.aborted && (await this.slice())) {
      // A start checks all old erasures again. These transactions change nothing, so on a quiet node they would follow
      // each other without a wait, and no request would be read.
      await nextTurn();
    }
    await this.wipe(stop);
    // Most clusters never erase a message. The first request brings forward the next pass.
    return erasures.any || remains(store.flushed).length > 0 ? undefined : idleMs;
  }

  /** Wipes the node's files if they may contain erased texts, unless that was done a moment ago. */
  async wipe(stop: AbortSignal): Promise<void> {
    const { store, wipe, clock } = this.#parts;
    const startedMs = clock.monotonicMs();
    const locations = startedMs < this.#wipeAtMs ? [] : remains(store.flushed);
    if (locations.length === 0) return;
    try {
      await wipe(locations, stop);
      await store.maintain((batch) => forgetRemains(batch, locations));
    } finally {
      const endedMs = clock.monotonicMs();
      this.#wipeAtMs = endedMs + Math.max(minWipePauseMs, wipePauseFactor * (endedMs - startedMs));
    }
  }

  /** Runs one transaction. Returns whether more is left to do immediately. */
  async slice(): Promise<boolean> {
    const { erasures, store, hash, onCorruption } = this.#parts;
    this.#retryCorrupted();
    const messages = this.#failed.length > 0 ? this.#failed : erasures.takeDue(maxIds);
    if (messages.length === 0) return false;
    this.#failed = messages;
    const { erased, corruption } = await store.maintain((batch, indexes) => {
      const slice = new Slice(batch, indexes, hash, noWork, this.#parts.clock.wallMs());
      eraseMessages(slice, batch, indexes, messages);
      return slice;
    });
    this.#failed = [];
    this.erased += erased.length;
    for (const one of corruption) onCorruption(one);
    if (corruption.length > 0) for (const { id } of messages) this.#corrupted.add(id);
    return true;
  }

  #retryCorrupted(): void {
    const { erasures, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (this.#corrupted.size > 0 && nowMs < this.#retryAtMs) return;
    this.#retryAtMs = nowMs + corruptedRetryMs;
    for (const id of this.#corrupted) erasures.addDue({ id, isNew: false });
    this.#corrupted.clear();
  }
}

function eraseMessages(slice: Slice, batch: Batch, indexes: Indexes, messages: readonly DueErasure[]): void {
  const bySegment = new Map<string, { readonly segment: Segment; readonly seqs: Set<number> }>();
  const add = ({ origin, seq }: { readonly origin: string; readonly seq: number }, isNew: boolean): void => {
    // If the node stopped before it processed the request, the body may be gone already, while the entry is not yet
    // marked as erased on request. The mark and the wipe of the files are then still due.
    const isUnnoted = isNew || !wasRequested(batch, origin, seq);
    if (forgetCorruptedBytes(batch, origin, seq) || isUnnoted) noteRemains(batch, origin, seq);
    const segment = segmentAt(batch, origin, seq);
    if (segment === undefined || entryIn(segment, seq) === undefined) return;
    noteRemains(batch, origin, seq);
    const name = `${origin}/${segment.firstSeq}`;
    bySegment.getOrInsert(name, { segment, seqs: new Set() }).seqs.add(seq);
  };
  for (const { id, isNew } of messages) {
    try {
      const position = locate(batch, indexes, id);
      if (position !== undefined) add(position, isNew);
      for (const result of resultPositions(batch, id)) add(result, isNew);
    } catch (error) {
      slice.skip(error);
    }
  }
  for (const { segment, seqs } of bySegment.values()) {
    slice.erase(
      segment,
      [...seqs].sort((a, b) => a - b),
    );
  }
}
