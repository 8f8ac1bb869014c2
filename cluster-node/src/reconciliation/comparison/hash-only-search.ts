import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { decodeReceived, type Segment } from '../../log/segment.ts';
import { unconfirmedEntries } from '../../store/erasure-notes/unconfirmed-entries.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { Members } from '../members/members.ts';
import type { StatusPoll } from '../members/status-poll.ts';
import { verdictOnHashOnlyEntry } from '../members/verdicts.ts';
import { isAuthoritative, keepsMessage } from '../members/vote.ts';
import { hasHashOnlyEntries, hashOnlyEntriesIn } from './hash-only-entries.ts';
import type { OpenCases } from './open-cases.ts';
import { type FillParts, refetchBodies } from './refetch-bodies.ts';
import { type PolledPart, type Search, type WalkParts, walkRange } from './walk-range.ts';

export interface HashOnlySearchParts extends WalkParts, FillParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly members: Pick<Members, 'newStatusPoll' | 'peerNamed'>;
  /** Throws `DISK_FULL` if the disk has no free space for more messages. */
  readonly requireSpace: () => void;
  /** Called after messages have come back from the member `peer`. */
  readonly onFetched: (messages: number, peer: string) => void;
}

/**
 * Fetches the messages that this node is missing although its retention rules keep them. That happens if this node
 * erased them under an earlier rule or with a wrong clock, or copied the log of a node that did. Each round asks the
 * other members about the hash-only entries that may come from such a mistake, and fetches their messages from an
 * *authoritative member*: a member that has the same rules and has missed no erasure.
 */
export class HashOnlySearch {
  readonly #parts: HashOnlySearchParts;
  #statusPoll: StatusPoll;
  /**
   * Each round fetches from a different authoritative member, so that a member that cannot deliver does not hold up the
   * search.
   */
  #rounds = 0;

  constructor(parts: HashOnlySearchParts) {
    this.#parts = parts;
    this.#statusPoll = parts.members.newStatusPoll();
  }

  /** Runs one round. Repeat the call after a pause, even if it throws, until no hash-only entry is unconfirmed. */
  async round(openCases: OpenCases, stop: AbortSignal): Promise<void> {
    const { store, members } = this.#parts;
    const statuses = await this.#statusPoll.take();
    const absent = statuses.filter(({ response }) => response === 'unreachable');
    if (absent.length === statuses.length) {
      for (const { name } of absent) openCases.awaited.add(name);
      return;
    }
    if (unconfirmedEntries.hasNew(store.flushed)) {
      await store.maintain((batch) => unconfirmedEntries.take(batch));
      // The new hash-only entries may have arrived together with erasures. A new status poll treats a member as
      // authoritative only once that member has these erasures too.
      this.#statusPoll = members.newStatusPoll();
    }
    this.#rounds += 1;
    const search: Search = {
      statusPoll: this.#statusPoll,
      isRelevant: hasHashOnlyEntries,
      decide: (part) => this.#decide(part, openCases),
    };
    for (const range of unconfirmedEntries.taken(store.flushed)) {
      const rest = await walkRange(this.#parts, search, range, stop);
      await store.maintain((batch) => unconfirmedEntries.endCheck(batch, range.origin, rest));
    }
  }

  async #decide(part: PolledPart, openCases: OpenCases): Promise<number[]> {
    const { origin, poll } = part;
    const open = new Set(
      hashOnlyEntriesIn(part).filter((seq) => verdictOnHashOnlyEntry(poll.votesOn(seq)) !== 'confirm'),
    );
    const bySource = Map.groupBy(open, (seq) => {
      const sources = poll.votesOn(seq).filter(keepsMessage).filter(isAuthoritative);
      return sources[this.#rounds % sources.length]?.name;
    });
    for (const [name, seqs] of bySource) {
      if (name !== undefined) for (const seq of await this.#fetch(name, origin, seqs, openCases)) open.delete(seq);
    }
    for (const seq of open) openCases.addHashOnlyEntry(poll.votesOn(seq));
    return [...open];
  }

  /** Fetches the entries `seqs`, which ascend, from a member. Returns the entries that need no other attempt. */
  async #fetch(name: string, origin: string, seqs: readonly number[], openCases: OpenCases): Promise<number[]> {
    const { store, onFetched } = this.#parts;
    const done: number[] = [];
    for (let rest = seqs; rest[0] !== undefined;) {
      const copies = await this.#copiesFrom(name, origin, rest[0]);
      const endSeq = copies.at(-1)?.head.size ?? 0;
      if (endSeq <= rest[0]) break;
      const wanted = new Set(rest);
      const { filled, unwanted, pruned } = await store.maintain((batch, indexes) =>
        refetchBodies(this.#parts, batch, indexes, copies, wanted),
      );
      if (filled.length > 0) onFetched(filled.length, name);
      done.push(...filled, ...unwanted);
      openCases.pruned += pruned.length;
      rest = rest.filter((seq) => seq >= endSeq);
    }
    return done;
  }

  /** Fetches some segments from a member. Returns none if the request fails, or if this node's disk is full. */
  async #copiesFrom(name: string, origin: string, from: number): Promise<Segment[]> {
    try {
      this.#parts.requireSpace();
      const copies = (await this.#parts.members.peerNamed(name)?.segmentsFrom(origin, from)) ?? [];
      return copies.map(decodeReceived).filter((copy) => copy.origin === origin);
    } catch (error) {
      if (error instanceof GrapevineError || error instanceof DecodeError) return [];
      throw error;
    }
  }
}
