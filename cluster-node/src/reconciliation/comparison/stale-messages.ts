import {
  erasuresTopic,
  newQueuesTopic,
  plansTopic,
  queuesTopic,
  resultsTopic,
} from '@grapevine/shared/log/internal-topics.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import { isAllErased, type Segment } from '../../log/segment.ts';
import { hasExpired } from '../../retention/by-age.ts';
import type { RetentionRules } from '../../retention/rules.ts';
import { noteOwnRemains } from '../../store/erasure-notes/remains.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { LogStore } from '../../store/log-store.ts';
import { checkedIdAt, entryIn, type LogChecks, segmentAt } from '../../store/stored-log.ts';
import { eraseEntries } from '../../views/erasure/erasure.ts';
import type { RequestedErasures } from '../../views/erasure/requested-erasures.ts';
import { type CompleteEntry, isComplete, type StoredEntry } from '../../views/stored-entry.ts';

export interface StaleMessageParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly erasures: Pick<RequestedErasures, 'has' | 'onDue'>;
  readonly rules: RetentionRules;
  readonly checks: LogChecks;
  readonly clock: Pick<Clock, 'wallMs'>;
  /** Saves messages outside the store if there is free space. Resolves with whether the messages are on disk. */
  readonly setAside: (messages: readonly CompleteEntry[], kind: StaleMessageKind) => Promise<boolean>;
}

/**
 * Stale messages are set aside before they are erased. Their kind says what happens if there is no free space for that.
 */
export type StaleMessageKind =
  /**
   * A rule by size or key may have removed the message elsewhere. This kind gets less space, and is erased even if it
   * could not be saved.
   */
  | 'routine'
  /** No rule explains why the majority has erased the message. It is erased even if it could not be saved. */
  | 'unexplained'
  /**
   * The message is at the end of an overtaken log, where no other node may ever have had it. It stays until it is
   * saved.
   */
  | 'only-copy';

/** Entries of one segment. */
export interface StaleMessage {
  readonly origin: string;
  readonly seqs: readonly number[];
}

/** Records in these topics become obsolete with time, and an operator could do nothing with them. */
const passingTopics = new Set([queuesTopic, newQueuesTopic, plansTopic, resultsTopic, erasuresTopic]);

/**
 * Removes *stale messages*: entries that this node still has, although a majority has erased them. This node can no
 * longer learn why, for example because the record of the erasure is pruned. Stale messages are first saved outside the
 * store, in case the majority is wrong. That includes messages that a rule by size or key may have removed: the
 * majority may have another branch of a fork, and its pruned ranges no longer show that.
 */
export class StaleMessages {
  readonly #parts: StaleMessageParts;

  constructor(parts: StaleMessageParts) {
    this.#parts = parts;
  }

  /** Whether this node is going to erase the entry anyway, whatever else it receives. */
  isPassing(entry: LocalEntry, segment: Segment): boolean {
    return this.endsKey(entry) || this.#hasRunOut(entry, segment);
  }

  /** Whether the entry deletes its key in a topic that keeps only the newest message of each. */
  endsKey({ topic, key, body }: LocalEntry): boolean {
    return key !== undefined && body?.length === 0 && this.#parts.rules.replacedAgeOf(topic) !== undefined;
  }

  /** Returns the entries that have not expired, and whose erasure was not requested. Throws `DataCorruption`. */
  keptAmong({ origin, seqs }: StaleMessage): StoredEntry[] {
    const { store, erasures } = this.#parts;
    const segment = segmentOf(store.flushed, { origin, seqs });
    if (segment === undefined) return [];
    return seqs.flatMap((seq) => {
      const entry = entryIn(segment, seq);
      if (entry === undefined || this.#hasRunOut(entry, segment)) return [];
      const id = checkedIdAt(store.flushed, entry);
      return erasures.has(id) ? [] : { id, entry };
    });
  }

  /** Returns false, and saves nothing, if there is no free space. */
  async saveAll(messages: readonly CompleteEntry[]): Promise<boolean> {
    return messages.length === 0 || this.#parts.setAside(messages, 'only-copy');
  }

  /**
   * Erases entries that a majority once stored and has erased. First saves as many as the free space allows. Throws
   * `DataCorruption`.
   */
  async remove(staleMessages: readonly StaleMessage[]): Promise<void> {
    const { rules, setAside } = this.#parts;
    const kept = staleMessages.flatMap((staleMessage) => this.keptAmong(staleMessage));
    const kindOf = ({ entry: { topic } }: StoredEntry): StaleMessageKind =>
      rules.of(topic)?.maxBytes !== undefined || rules.replacedAgeOf(topic) !== undefined ? 'routine' : 'unexplained';
    // Only entries with bodies are set aside. If a body was in the archive, the other members have removed it there.
    for (const [kind, messages] of Map.groupBy(kept.filter(isComplete), kindOf)) await setAside(messages, kind);
    await this.erase(staleMessages, kept);
  }

  /** Erases the entries, and schedules wiping the `kept` entries from the database files. Throws `DataCorruption`. */
  async erase(staleMessages: readonly StaleMessage[], kept: readonly StoredEntry[]): Promise<void> {
    const { store, checks, erasures } = this.#parts;
    await store.maintain((batch, indexes) => {
      for (const staleMessage of staleMessages) {
        const segment = segmentOf(batch, staleMessage);
        if (segment !== undefined && !isAllErased(segment))
          eraseEntries(batch, indexes, checks.hash, segment, staleMessage.seqs);
      }
      for (const { entry } of kept) noteOwnRemains(batch, entry.origin, entry.seq);
    });
    if (kept.length > 0) erasures.onDue();
  }

  #hasRunOut(entry: LocalEntry, segment: Segment): boolean {
    const { rules, clock } = this.#parts;
    return passingTopics.has(entry.topic) || hasExpired(entry, segment, { rules, nowMs: clock.wallMs() });
  }
}

function segmentOf(reader: KeyValueReader, { origin, seqs: [first] }: StaleMessage): Segment | undefined {
  return first === undefined ? undefined : segmentAt(reader, origin, first);
}
