import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { ignoreProgress, type OnProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import type { Pause, Task } from '../background/scheduler.ts';
import type { Batch } from '../store/batch.ts';
import type { DataCorruption } from '../store/corruption.ts';
import type { Indexes } from '../store/indexes/indexes.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { firstKey } from '../store/keys.ts';
import type { LogStore } from '../store/log-store.ts';
import type { ErasedEntry } from '../views/erasure/erasure.ts';
import { allOlder } from '../views/state-records.ts';
import { eraseByAge, erasePostponed } from './by-age.ts';
import { eraseReplaced } from './by-key.ts';
import { eraseBySize } from './by-size.ts';
import { CountedExcess } from './counted-excess.ts';
import { type Postponed, resumeProgress } from './progress.ts';
import type { RetentionRules } from './rules.ts';
import { Slice } from './slice.ts';
import type { UnfinishedWork } from './unfinished-work.ts';

/**
 * Time between passes, in milliseconds. Whatever expires in between is erased together, so that each segment is
 * rewritten once.
 */
const passEveryMs = 1_000;
/**
 * A search for replaced messages is followed by a pause of this many times its duration, because the search also reads
 * the replaced messages that are not old enough yet. If keys change often, there can be very many such messages.
 */
const searchPause = 9;
/**
 * A slice that finds only messages that work queues need is followed by a pause of this many times its duration. Such
 * messages can stay for hours, but a full disk needs their space soon after they have become dead letters.
 */
const waitingPause = 20;

export interface RetentionParts {
  readonly rules: RetentionRules;
  readonly store: Pick<LogStore, 'maintain'>;
  readonly work?: UnfinishedWork | undefined;
  /**
   * While this returns true, the rules by size and by key are suspended. A message whose erasure this node has missed
   * would count towards these rules, and could cause another message to be erased.
   */
  readonly mayHaveStaleMessages?: (reader: KeyValueReader) => boolean;
  readonly hash: TreeHash;
  readonly clock: Clock;
  /** Called for segments that could not be read. */
  readonly onCorruption: (corruption: DataCorruption) => void;
  readonly onProgress?: OnProgress;
}

/** Totals of erased data since the start, by rule. */
export interface RetentionCount {
  readonly topics: string;
  entries: number;
  bytes: number;
}

/**
 * Erases bodies in the background, according to the rules of this node. The result depends only on the rules, the
 * messages and the time, so nodes with the same rules end up showing the same messages. Messages that a work queue has
 * to process become dead letters first. Works in slices of one transaction each, and pauses after each slice for as
 * long as it took.
 */
export class Retention implements Task {
  readonly name = 'retention';
  readonly everyMs = passEveryMs;
  readonly firstMs = 0;
  readonly counts: readonly RetentionCount[];
  /** Corrupted segments that were skipped since the start. */
  skipped = 0;
  readonly #parts: RetentionParts;
  readonly #excess = new CountedExcess();
  /** The postponed segment after which the next slice continues; before the first one when undefined. */
  #lastPostponed: Postponed | undefined;
  /** The topic at which the next check of sizes starts; the first one when undefined. */
  #nextTopic: Uint8Array | undefined;
  /** Where the search for replaced messages continues; at the beginning when undefined. */
  #nextReplaced: Uint8Array | undefined;
  /** When the current search for replaced messages began. */
  #searchedFromMs = 0;
  #nextSearchMs = Number.NEGATIVE_INFINITY;
  /**
   * Counts the messages that consecutive slices erase, as after a change of the rules. The total is unknown, because
   * finding it would mean reading the whole backlog.
   */
  #backlog: StepCounter | undefined;

  constructor(parts: RetentionParts) {
    this.#parts = parts;
    this.counts = parts.rules.all.map(({ topics }) => ({ topics, entries: 0, bytes: 0 }));
  }

  async step(_stop: AbortSignal, tookMs: () => number): Promise<Pause> {
    const { onProgress = ignoreProgress } = this.#parts;
    this.#backlog ??= new StepCounter(onProgress, 'erasing expired messages', null);
    const hasMore = await this.slice();
    if (!hasMore) {
      this.#backlog[Symbol.dispose]();
      this.#backlog = undefined;
    }
    if (!hasMore && this.#lastPostponed === undefined) return undefined;
    return Math.min(passEveryMs, (hasMore ? 1 : waitingPause) * tookMs());
  }

  /** Runs one slice. Returns whether more is left to do immediately. */
  async slice(): Promise<boolean> {
    const nowMs = this.#parts.clock.wallMs();
    const { slices, more, lastPostponed, nextTopic, nextReplaced } = await this.#parts.store.maintain(
      (batch, indexes) => this.#eraseIn(batch, indexes, nowMs),
    );
    this.#nextTopic = nextTopic;
    this.#continueSearch(nextReplaced);
    for (const corruption of slices.flatMap((slice) => slice.corruption)) {
      this.skipped += 1;
      this.#parts.onCorruption(corruption);
    }
    const erased = slices.flatMap((slice) => slice.erased);
    for (const entry of erased) this.#count(entry);
    this.#backlog?.add(erased.length);
    const unfinished = slices.flatMap((slice) => slice.unfinished);
    const isExpired = unfinished.length > 0 && (await this.#parts.work?.expire(unfinished)) === true;
    // If messages have become dead letters, `#lastPostponed` does not advance. The next slice then erases the
    // originals, so that a backlog does not need its space twice.
    if (!isExpired) this.#lastPostponed = lastPostponed;
    if ((await this.#parts.work?.catchUp?.()) === true) return true;
    const isWaiting = unfinished.length > 0 && erased.length === 0;
    const isUnderWay = [lastPostponed, nextTopic, nextReplaced].some((next) => next !== undefined);
    return more || isExpired || (isUnderWay && !isWaiting);
  }

  #eraseIn(batch: Batch, indexes: Indexes, nowMs: number) {
    const { rules, hash, work } = this.#parts;
    resumeProgress(batch, rules.digest(), nowMs);
    // Each kind of work has its own slice, so that a backlog of one kind does not delay the other kinds.
    const byAge = new Slice(batch, indexes, hash, work, nowMs);
    const postponed = new Slice(batch, indexes, hash, work, nowMs);
    const bySize = new Slice(batch, indexes, hash, work, nowMs);
    const byKey = new Slice(batch, indexes, hash, work, nowMs);
    const expiry = { rules, nowMs };
    const more = eraseByAge(byAge, expiry);
    const lastPostponed = erasePostponed(postponed, expiry, this.#lastPostponed);
    const isCurrent = this.#parts.mayHaveStaleMessages?.(batch) !== true;
    const nextTopic =
      isCurrent && rules.hasSizes ? eraseBySize(bySize, rules, this.#excess, this.#nextTopic ?? firstKey) : undefined;
    const searches = isCurrent && rules.hasKeys && this.#parts.clock.monotonicMs() >= this.#nextSearchMs;
    const nextReplaced = searches ? eraseReplaced(byKey, rules, this.#nextReplaced ?? allOlder.from, nowMs) : undefined;
    return { slices: [byAge, postponed, bySize, byKey], more, lastPostponed, nextTopic, nextReplaced };
  }

  #continueSearch(next: Uint8Array | undefined): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (this.#nextReplaced === undefined) this.#searchedFromMs = nowMs;
    else if (next === undefined) this.#nextSearchMs = nowMs + searchPause * (nowMs - this.#searchedFromMs);
    this.#nextReplaced = next;
  }

  #count({ topic, bytes }: ErasedEntry): void {
    const rule = this.#parts.rules.of(topic);
    const count = rule === undefined ? undefined : this.counts[this.#parts.rules.all.indexOf(rule)];
    if (count === undefined) return;
    count.entries += 1;
    count.bytes += bytes;
  }
}
