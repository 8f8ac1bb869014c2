import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import { isAllErased } from '../../log/segment.ts';
import type { Batch } from '../../store/batch.ts';
import { keptSinceMs } from '../../store/erasure-notes/kept-since.ts';
import {
  beginComparison,
  endComparison,
  forgetMissedSince,
  hasMissed,
  hasNewMisses,
} from '../../store/erasure-notes/missed-entries.ts';
import { readHeads } from '../../store/head-record.ts';
import type { LogStore } from '../../store/log-store.ts';
import { contains, type EntryRange } from '../../store/quarantine.ts';
import { entriesLeftIn } from '../../store/stored-log.ts';
import type { Members } from '../members/members.ts';
import type { StatusPoll } from '../members/status-poll.ts';
import { verdictOnMessage } from '../members/verdicts.ts';
import type { OpenCases } from './open-cases.ts';
import type { StaleMessage, StaleMessages } from './stale-messages.ts';
import { type PolledPart, type Search, type WalkParts, walkRange } from './walk-range.ts';

export interface StaleMessageSearchParts extends WalkParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly members: Pick<Members, 'newStatusPoll'>;
  readonly staleMessages: StaleMessages;
}

/** Segments that one transaction rewrites. Each can have 64 KiB, and commits wait meanwhile. */
const segmentsPerStep = 16;

/**
 * Finds the messages that this node keeps although a majority has erased them. This search is needed after the node has
 * missed entries that are now erased on every member. If such an entry was an erasure or the deletion of a key, the
 * node would otherwise show the affected messages forever.
 *
 * The first round compares all logs. Each later round compares only the ranges that are still undecided.
 */
export class StaleMessageSearch {
  readonly #parts: StaleMessageSearchParts;
  #statusPoll: StatusPoll;
  /** What is left to compare. Undefined before the first round. */
  #rest: readonly EntryRange[] | undefined;
  #hasEndedRound = false;

  constructor(parts: StaleMessageSearchParts) {
    this.#parts = parts;
    this.#statusPoll = parts.members.newStatusPoll();
  }

  /** Whether a round has gone through all logs, and the node has missed nothing since. */
  get hasComparedAll(): boolean {
    return this.#hasEndedRound && !hasNewMisses(this.#parts.store.flushed);
  }

  /** Runs one round. Repeat the call after a pause, even if it throws, while the node may have missed an erasure. */
  async round(openCases: OpenCases, stop: AbortSignal): Promise<void> {
    const { store, members } = this.#parts;
    if (!(await this.#isWorthwhile(openCases))) return;
    if (this.#rest === undefined || hasNewMisses(store.flushed)) {
      this.#hasEndedRound = false;
      this.#rest = await store.maintain(begin);
      // A new status poll treats a member as authoritative only once that member has the entries which this node has
      // missed.
      this.#statusPoll = members.newStatusPoll();
    }
    const search: Search = {
      statusPoll: this.#statusPoll,
      isRelevant: (segment) => !isAllErased(segment),
      decide: (part) => this.#decide(part, openCases),
    };
    const rest: EntryRange[] = [];
    for (const range of this.#rest) {
      const undecided = await walkRange(this.#parts, search, range, stop);
      if (undecided !== undefined) rest.push(undecided);
    }
    if (rest.length === 0) await store.maintain(endComparison);
    this.#rest = rest.length === 0 ? undefined : rest;
    this.#hasEndedRound = rest.length > 0;
  }

  /**
   * False if no member responds, or if the missed entries are so new that none can be the record of an erasure: the
   * members still keep all such records from that time.
   */
  async #isWorthwhile(openCases: OpenCases): Promise<boolean> {
    const { store } = this.#parts;
    const statuses = await this.#statusPoll.take();
    const absent = statuses.filter(({ response }) => response === 'unreachable');
    for (const { name } of absent) openCases.awaited.add(name);
    if (absent.length === statuses.length) return false;
    const sinceMs = Math.max(...statuses.map((one) => (absent.includes(one) ? 0 : one.keptSinceMs)));
    // An absent member cannot say since when it has kept all records of erasures. Assume that it has kept them at least
    // as long as this node. The missed entries stay recorded until that member is back and can confirm this.
    if (absent.length > 0) return hasMissed(store.flushed, Math.max(sinceMs, keptSinceMs(store.flushed)));
    return !(await store.maintain((batch) => forgetMissedSince(batch, sinceMs)));
  }

  async #decide(part: PolledPart, openCases: OpenCases): Promise<number[]> {
    const { staleMessages } = this.#parts;
    const undecided: number[] = [];
    const found: StaleMessage[] = [];
    for (const segment of part.segments) {
      const seqs: number[] = [];
      for (const entry of entriesLeftIn(segment)) {
        if (!contains(part, entry.seq) || isInternalTopic(entry.topic) || staleMessages.isPassing(entry, segment))
          continue;
        const votes = part.poll.votesOn(entry.seq);
        const verdict = verdictOnMessage(votes);
        if (verdict === 'give-up') seqs.push(entry.seq);
        else if (verdict !== 'keep') {
          undecided.push(entry.seq);
          openCases.addMessages(votes, 1);
        }
      }
      if (seqs.length > 0) found.push({ origin: part.origin, seqs });
    }
    for (let i = 0; i < found.length; i += segmentsPerStep)
      await staleMessages.remove(found.slice(i, i + segmentsPerStep));
    return undecided;
  }
}

function begin(batch: Batch): EntryRange[] {
  beginComparison(batch);
  return readHeads(batch).map(({ head: { origin, size } }) => ({ origin, firstSeq: 0, endSeq: size }));
}
