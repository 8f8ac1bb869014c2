import type { Agreement, HashOnlyReport, StaleMessagesReport } from '@grapevine/shared/contracts/cluster/agreement.ts';
import { type Holdings, newForms, type PruningState } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { openForks } from '../../integrity/forks/fork-log.ts';
import type { PrunedRange } from '../../log/segment.ts';
import type { Replica } from '../../replication/core/replica.ts';
import { endOtherRules, hadOtherRules } from '../../retention/progress.ts';
import { hasEverPruned, keptSinceMs } from '../../store/erasure-notes/kept-since.ts';
import { hasMissed } from '../../store/erasure-notes/missed-entries.ts';
import { hasUnconfirmedClock } from '../../store/erasure-notes/unconfirmed-clock.ts';
import { unconfirmedEntries, unverifiedEntries } from '../../store/erasure-notes/unconfirmed-entries.ts';
import { readHeads, sizeOf } from '../../store/head-record.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { EntryRange } from '../../store/quarantine.ts';
import type { RequestedErasures } from '../../views/erasure/requested-erasures.ts';
import type { Views } from '../../views/views.ts';
import type { Members } from '../members/members.ts';
import { HashOnlySearch, type HashOnlySearchParts } from './hash-only-search.ts';
import { holdingsFrom } from './holdings.ts';
import { OpenCases } from './open-cases.ts';
import { type OvertakenParts, pruneOvertakenEnd } from './overtaken-log.ts';
import { ReadHold } from './read-hold.ts';
import { StaleMessageSearch } from './stale-message-search.ts';
import { type StaleMessageParts, StaleMessages } from './stale-messages.ts';
import { askToVerify } from './verification.ts';

export interface ComparisonParts
  extends Omit<StaleMessageParts, 'clock'>,
    Pick<OvertakenParts, 'archive'>,
    Pick<HashOnlySearchParts, 'pause' | 'requireSpace' | 'onFetched'> {
  /** Undefined if this node does not prune. */
  readonly pruneAfterSeconds: number | undefined;
  readonly members: Members;
  readonly erasures: Pick<RequestedErasures, 'has' | 'isRequested' | 'keys' | 'onDue'>;
  readonly views: Pick<Views, 'vector'>;
  readonly replica: Pick<Replica, 'membership' | 'overtaken' | 'mayWrite' | 'hasJoined' | 'hasSentOnlyHash'>;
  /** Makes the node stop writing to its log, and take a new origin. */
  readonly retire: (reason: string) => void;
  /** Called when reads are no longer held back, although this node may still have stale messages. */
  readonly onOverdue: () => void;
}

/**
 * Time for which messages must be disputed before an operator is asked, in milliseconds. Nodes erase an expired message
 * up to some seconds apart.
 */
const disputeMs = 10_000;

/**
 * Equal roots mean equal hashes, but not that nodes have erased the same messages. This class brings a node in line
 * with the other members in both directions:
 *
 * - It erases *stale messages*: messages that this node still stores, although a majority has erased them.
 * - It refetches the bodies of *hash-only entries*: entries of which this node has only the hash, perhaps by mistake.
 *
 * The class has no timers: a background task calls `removeStaleMessages`, `refetchBodies` and `verify` repeatedly.
 */
export class Comparison {
  readonly #parts: ComparisonParts & { readonly staleMessages: StaleMessages };
  readonly #rules: Uint8Array;
  readonly #staleMessageSearch: StaleMessageSearch;
  readonly #hashOnlySearch: HashOnlySearch;
  readonly #readHold: ReadHold;
  /** What the last rounds have left undecided. */
  #staleMessages = new OpenCases();
  #hashOnlyEntries = new OpenCases();
  #disputedSinceMs: number | undefined;
  /**
   * Whether this node started without logs, and has not checked its hash-only entries yet. Such a node cannot have
   * erased anything by mistake.
   */
  #isNew: boolean;

  constructor(parts: ComparisonParts) {
    const timed = { ...parts, clock: parts.members.clock };
    this.#parts = { ...parts, staleMessages: new StaleMessages(timed) };
    this.#rules = parts.rules.digest();
    this.#isNew = readHeads(parts.store.flushed).length === 0;
    this.#staleMessageSearch = new StaleMessageSearch(this.#parts);
    this.#hashOnlySearch = new HashOnlySearch(timed);
    this.#readHold = new ReadHold(parts.onOverdue);
  }

  /**
   * Whether this node is sure that it has missed no erasure. Without pruning, a node is always sure: the records of
   * erasures and of deleted keys then stay forever, so an entry that arrived only as a hash cannot be such a record.
   */
  get isReconciled(): boolean {
    return !this.#mayHaveMissedErasure(this.#parts.store.flushed, Number.POSITIVE_INFINITY);
  }

  /** Whether this node must own no slots, because it may keep messages that the other members erased long ago. */
  get blocksOwnership(): boolean {
    return this.#mayHaveStaleMessages(this.#parts.store.flushed);
  }

  /**
   * Whether retention must suspend the rules by size and key, under which a stale message could displace a newer one.
   * The rules resume while some messages wait for an operator's decision, because the disk could fill during such a
   * long wait.
   */
  suspendsRetention(reader: KeyValueReader): boolean {
    return this.#staleMessages.disputed === 0 && this.#mayHaveStaleMessages(reader);
  }

  /**
   * Whether this node may be missing messages by mistake, and no other member has confirmed yet that those messages are
   * rightly erased.
   */
  get hasUnverifiedEntries(): boolean {
    const { store, members } = this.#parts;
    const isAboutToMarkUnverified = hadOtherRules(store.flushed, this.#rules) || members.isAboutToMarkUnverified;
    return (isAboutToMarkUnverified || !unverifiedEntries.isEmpty(store.flushed)) && !members.isAlone;
  }

  /** The range of a log in which this node may be missing messages by mistake; undefined if there is none. */
  unconfirmedIn(origin: string): EntryRange | undefined {
    const { flushed } = this.#parts.store;
    if (!hadOtherRules(flushed, this.#rules)) return unconfirmedEntries.rangeIn(flushed, origin);
    return { origin, firstSeq: 0, endSeq: sizeOf(flushed, origin) };
  }

  /** Begins or ends the `ReadHold`, and returns whether reads with a consistency token have to wait. */
  reviewReadHold(): boolean {
    const { store, members } = this.#parts;
    // This uses the median of the clocks, because the agreed time is 0 until another member has reported its time, and
    // gossip can bring the missed entries before that.
    const mayHaveStaleMessages = this.#mayHaveStaleMessages(store.flushed, members.clock.usualMs());
    this.#readHold.note(mayHaveStaleMessages, members.clock.monotonicMs());
    return this.#readHold.isHolding;
  }

  /** This node's response to a status poll. */
  state(): PruningState {
    const { store, views, members, replica } = this.#parts;
    return {
      token: encodeToken(views.vector()),
      rules: members.settings.rulesDigest,
      settings: members.settings.digests,
      isReconciled: this.isReconciled,
      hasCompared: this.#staleMessageSearch.hasComparedAll && replica.overtaken.size === 0,
      keptSinceMs: keptSinceMs(store.flushed),
      members: members.roster.names,
      voters: members.settings.own.voters,
      reads: Object.values(newForms),
    };
  }

  /** Tells another member which entries of a log this node has not erased, from `from` on. Throws `DataCorruption`. */
  holdings(origin: string, from: number): Holdings {
    const holdings = holdingsFrom(this.#parts.store.flushed, origin, from);
    const [unconfirmed, unverified] = [this.unconfirmedIn(origin), this.#unverifiedIn(origin)].map(
      (range) => range && { firstSeq: range.firstSeq, endSeq: range.endSeq },
    );
    const forks = openForks(this.#parts.store.flushed);
    const fork = forks.some((one) => one.origin === origin) ? 'this-log' : forks[0] && 'other-log';
    return { ...holdings, ...(unconfirmed && { unchecked: unconfirmed }), doubted: unverified ?? null, fork };
  }

  report(): Agreement {
    const { members } = this.#parts;
    const staleMessages = members.isAlone || this.isReconciled ? null : this.#staleMessagesReport();
    return {
      ...members.differences(),
      leftovers: staleMessages,
      holes: members.isAlone ? null : this.#hashOnlyReport(),
    };
  }

  /**
   * Lets logs continue that end inside a pruned range of the other members, and erases the messages whose erasure this
   * node has missed. Returns whether the votes of the members have left something undecided.
   *
   * Call this only while most members have this node's settings, which `start/erasing-by-rule.ts` ensures: the rules
   * say which messages go without a vote, and without being set aside.
   */
  async removeStaleMessages(stop: AbortSignal): Promise<boolean> {
    const { replica, members } = this.#parts;
    const openCases = new OpenCases();
    const failures: unknown[] = [];
    for (const prunedRange of [...replica.overtaken.values()]) {
      // One log that is stuck must not hold up the others.
      await this.#overcome(prunedRange, openCases, stop).catch((error: unknown) => failures.push(error));
    }
    if (failures.length > 0) throw failures[0];
    if (!this.isReconciled && replica.overtaken.size === 0) await this.#staleMessageSearch.round(openCases, stop);
    this.#staleMessages = openCases;
    this.reviewReadHold();
    this.#disputedSinceMs = openCases.disputed > 0 ? (this.#disputedSinceMs ?? members.clock.monotonicMs()) : undefined;
    return !openCases.isEmpty;
  }

  /**
   * Fetches the messages that this node is missing by mistake. Returns whether the votes have left something undecided.
   */
  async refetchBodies(stop: AbortSignal): Promise<boolean> {
    const { store } = this.#parts;
    await this.#endOtherRules();
    const openCases = new OpenCases();
    if (!unconfirmedEntries.isEmpty(store.flushed)) await this.#hashOnlySearch.round(openCases, stop);
    this.#hashOnlyEntries = openCases;
    this.#isNew &&= !unconfirmedEntries.isListed(store.flushed);
    return !openCases.isEmpty;
  }

  /**
   * Asks the other members to confirm unverified hash-only entries. Returns whether their votes have left something
   * undecided.
   */
  async verify(stop: AbortSignal): Promise<boolean> {
    const { store, replica } = this.#parts;
    await this.#endOtherRules();
    const openCases = new OpenCases();
    // Before it has joined, a node may not know that it has peers.
    if (replica.hasJoined && !unverifiedEntries.isEmpty(store.flushed)) await askToVerify(this.#parts, openCases, stop);
    return !openCases.isEmpty;
  }

  /**
   * The range of a log in which this node's hash-only entries confirm nothing to other members; undefined if there is
   * none.
   */
  #unverifiedIn(origin: string): EntryRange | undefined {
    const { flushed } = this.#parts.store;
    const mayHaveErred = hadOtherRules(flushed, this.#rules) || hasUnconfirmedClock(flushed);
    if (!mayHaveErred) return unverifiedEntries.rangeIn(flushed, origin);
    return { origin, firstSeq: 0, endSeq: sizeOf(flushed, origin) };
  }

  async #endOtherRules(): Promise<void> {
    const { store, members } = this.#parts;
    if (!hadOtherRules(store.flushed, this.#rules)) return;
    await store.maintain((batch) => endOtherRules(batch, this.#rules, members.clock.wallMs()));
  }

  /**
   * Unlike `isReconciled`, this ignores missed entries that are too new to be records of erasures, because nodes keep
   * such a record for `pruneAfterSeconds`.
   */
  #mayHaveStaleMessages(reader: KeyValueReader, nowMs = this.#parts.members.clock.wallMs()): boolean {
    const { members, pruneAfterSeconds = Number.POSITIVE_INFINITY } = this.#parts;
    const dueMs = Math.max(keptSinceMs(reader), nowMs - pruneAfterSeconds * 1_000);
    return this.#mayHaveMissedErasure(reader, dueMs) && !members.isAlone;
  }

  /** Whether a log is overtaken, or this node may have missed an erasure that was written at `untilMs` or before. */
  #mayHaveMissedErasure(reader: KeyValueReader, untilMs: number): boolean {
    const { replica, pruneAfterSeconds } = this.#parts;
    const prunes = pruneAfterSeconds !== undefined || hasEverPruned(reader);
    return replica.overtaken.size > 0 || (prunes && hasMissed(reader, untilMs));
  }

  async #overcome(prunedRange: PrunedRange, openCases: OpenCases, stop: AbortSignal): Promise<void> {
    const { replica, retire } = this.#parts;
    const isWriting = prunedRange.origin === replica.membership.self.origin && replica.mayWrite;
    if (isWriting) retire('other nodes have pruned later entries of its log');
    else await pruneOvertakenEnd(this.#parts, prunedRange, openCases, stop);
  }

  #staleMessagesReport(): StaleMessagesReport {
    const { messages, differing, awaited } = this.#staleMessages;
    const nowMs = this.#parts.members.clock.monotonicMs();
    const needsDecision = nowMs - (this.#disputedSinceMs ?? nowMs) >= disputeMs;
    return { messages, erasedAt: [...differing], waitsFor: [...awaited], needsDecision };
  }

  #hashOnlyReport(): HashOnlyReport | null {
    const { flushed } = this.#parts.store;
    const mustCheckAllLogs = !this.#isNew && !unconfirmedEntries.isListed(flushed);
    const mayHaveErred = hadOtherRules(flushed, this.#rules) || mustCheckAllLogs;
    const hasOpenChecks = unconfirmedEntries.hasRanges(flushed) || !this.#hashOnlyEntries.isEmpty;
    if (!mayHaveErred && !hasOpenChecks) return null;
    const { messages, pruned, differing, awaited } = this.#hashOnlyEntries;
    return { messages, pruned, keptAt: [...differing], waitsFor: [...awaited] };
  }
}
