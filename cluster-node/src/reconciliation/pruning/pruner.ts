import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { Slice } from '../../retention/slice.ts';
import { blockEntries, blockStart } from '../../store/archive-blocks.ts';
import type { DataCorruption } from '../../store/corruption.ts';
import { dropDeadRecords } from '../../store/erasure-notes/dead-records.ts';
import {
  dequeue,
  firstErasedBlock,
  isPruning,
  isQueued,
  noteErasure,
  requeue,
  setPruning,
} from '../../store/erasure-notes/erased-blocks.ts';
import { firstKey, lastKey, seqKey, seqOfKey } from '../../store/keys.ts';
import type { LogStore } from '../../store/log-store.ts';
import { type PruneParts, pruneBlock } from './prune-block.ts';

export interface PrunerParts extends PruneParts {
  readonly afterMs: number;
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly clock: Pick<Clock, 'wallMs'>;
  /** Called for segments that could not be read. */
  readonly onCorruption: (corruption: DataCorruption) => void;
}

/** Maximum time until a block that has to wait is tried again, in milliseconds. */
const retryMs = 60_000;
/**
 * What a slice is charged for moving one block in the pruning queue. The move takes as long as reading this many bytes.
 */
const noteCost = 2 * 1024;
/** The most blocks that one transaction of `turnOff` removes from the pruning queue: as many as one slice can move. */
const maxDequeued = 64;

/** Replaces entries that have been erased for long enough by pruned ranges, in slices of one transaction each. */
export class Pruner {
  /** Counted since the node started. */
  prunedEntries = 0;
  readonly #parts: PrunerParts;
  /**
   * Each start queues all blocks once, because entries may have been erased while pruning was off. This is the key of
   * the segment at which the queuing continues; undefined once all blocks are queued.
   */
  #unqueued: Uint8Array | undefined = firstKey;

  constructor(parts: PrunerParts) {
    this.#parts = parts;
  }

  /**
   * Returns whether more is left to do immediately. If `mayPrune` is false, the slice only maintains the queue of
   * blocks.
   */
  async slice(mayPrune: boolean): Promise<boolean> {
    const { store, checks, clock, onCorruption } = this.#parts;
    const { slice, unqueued, entries } = await store.maintain((batch, indexes) => {
      const slice = new Slice(batch, indexes, checks.hash);
      setPruning(batch, true);
      const unqueued = this.#unqueued && queueBlocks(slice, this.#unqueued, clock.wallMs());
      return { slice, unqueued, entries: this.#pruneDue(slice, mayPrune) };
    });
    this.#unqueued = unqueued;
    this.prunedEntries += entries;
    for (const corruption of slice.corruption) onCorruption(corruption);
    return slice.isFull || (await store.maintain(dropDeadRecords));
  }

  /**
   * Called instead of `slice` while pruning is off. It first empties the queue, whose times would be too early after
   * later erasures, and only then stops recording erasures in the queue. Returns whether more is left to do
   * immediately.
   */
  async turnOff(): Promise<boolean> {
    const { store } = this.#parts;
    if (!isPruning(store.flushed) && firstErasedBlock(store.flushed) === undefined) return false;
    return store.maintain((batch) => {
      for (let count = 0; count < maxDequeued; count++) {
        const block = firstErasedBlock(batch);
        if (block === undefined) {
          setPruning(batch, false);
          return false;
        }
        dequeue(batch, block);
      }
      return true;
    });
  }

  #pruneDue(slice: Slice, mayPrune: boolean): number {
    const { afterMs, clock } = this.#parts;
    const { batch } = slice;
    const nowMs = Math.ceil(clock.wallMs());
    const dueMs = nowMs - afterMs;
    let pruned = 0;
    for (let block = firstErasedBlock(batch); block !== undefined && !slice.isFull; block = firstErasedBlock(batch)) {
      slice.spend(noteCost);
      if (block.sinceMs === 0) {
        requeue(batch, block, { sinceMs: nowMs });
        continue;
      }
      if (block.sinceMs > dueMs || !mayPrune) break;
      const { entries, next } = pruneBlock(slice, this.#parts, block);
      pruned += entries;
      if (next === 'done') dequeue(batch, block);
      else requeue(batch, block, next === 'later' ? { sinceMs: Math.min(nowMs, dueMs + retryMs) } : { next });
    }
    return pruned;
  }
}

/** Queues the blocks that have segments, from the key `from` on. Returns where to continue, or undefined at the end. */
function queueBlocks(slice: Slice, from: Uint8Array, nowMs: number): Uint8Array | undefined {
  const { batch } = slice;
  let next = from;
  while (!slice.isFull) {
    const [pair] = batch.range('segments', { from: next, to: lastKey });
    if (pair === undefined) return undefined;
    const origin = toHex(pair[0].subarray(0, originLength));
    const start = blockStart(seqOfKey(pair[0]));
    slice.spend(noteCost + pair[1].length);
    if (!isQueued(batch, { origin, start }, nowMs)) noteErasure(batch, origin, start);
    next = seqKey(origin, start + blockEntries);
  }
  return next;
}
