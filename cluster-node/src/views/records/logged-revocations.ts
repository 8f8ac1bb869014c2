import {
  type FollowResponse,
  isObsolete,
  type RecordedRevocation,
  type RevocationPosition,
} from '@grapevine/shared/contracts/edge/revocation.ts';
import { hlcMs, hlcToHex, maxAheadMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { revocationIn } from './revocation-record.ts';

interface Logged extends RecordedRevocation {
  /** In hex, which sorts like the number. */
  readonly hlc: string;
}

/** Numbers of revocations. They include obsolete revocations that were not dropped yet. */
export interface RevocationCounts {
  all: number;
  sessions: number;
  readonly sessionsByAuthor: Map<string, number>;
}

const noCounts = (): RevocationCounts => ({ all: 0, sessions: 0, sessionsByAuthor: new Map() });

/** Obsolete revocations are not dropped while there are fewer revocations than this. */
const leastPruned = 1_024;

/**
 * The revocations in the logs. No revocation undoes another, so all nodes agree, whatever the order in which records
 * arrive.
 */
export class LoggedRevocations {
  /** The revocations of each origin, in the order of its log. */
  readonly #byOrigin = new Map<string, Logged[]>();
  #counts = noCounts();
  /** The number of revocations at which obsolete revocations are dropped next. */
  #pruneAt = leastPruned;
  #onChange: () => void = () => undefined;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Sets the function that is called after revocations were added. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  get counts(): Readonly<RevocationCounts> {
    return this.#counts;
  }

  dropObsolete(nowMs: number): void {
    this.#counts = noCounts();
    for (const [origin, items] of this.#byOrigin) {
      const kept = items.filter((one) => !isObsolete(one, nowMs));
      if (kept.length === 0) this.#byOrigin.delete(origin);
      else this.#byOrigin.set(origin, kept);
      for (const one of kept) this.#count(one);
    }
    this.#pruneAt = Math.max(leastPruned, 2 * this.#counts.all);
  }

  /** Returns the revocations that are not obsolete, in no particular order. */
  current(nowMs: number): readonly RecordedRevocation[] {
    return [...this.#byOrigin.values()].flatMap((items) => items.filter((one) => !isObsolete(one, nowMs)));
  }

  /**
   * Returns up to `limit` revocations that follow `after`. The new position leaves out origins of which this node has
   * no current revocation.
   */
  after(after: RevocationPosition, limit: number, nowMs: number): FollowResponse {
    const page: FollowResponse = { items: [], position: {}, hasMore: false };
    for (const [origin, items] of this.#byOrigin) {
      if (items.findLast((one) => !isObsolete(one, nowMs)) === undefined) continue;
      let last = after[origin];
      const first = items.findLastIndex(({ hlc }) => last !== undefined && hlc <= last) + 1;
      for (const { hlc, author: _author, atMs: _atMs, ...revocation } of items.values().drop(first)) {
        page.hasMore = page.items.length === limit;
        if (page.hasMore) break;
        if (!isObsolete(revocation, nowMs)) page.items.push(revocation);
        last = hlc;
      }
      if (last !== undefined) page.position[origin] = last;
    }
    return page;
  }

  /** Replaces everything by what these entries contain. The entries of each origin must be in order. */
  load(entries: Iterable<LocalEntry>): void {
    this.#byOrigin.clear();
    this.#counts = noCounts();
    for (const entry of entries) this.#add(entry);
    this.#onChange();
  }

  committed({ entries }: Pick<CheckedSegment, 'entries'>): void {
    let hasAdded = false;
    for (const entry of entries) if (entry !== undefined && this.#add(entry)) hasAdded = true;
    if (hasAdded) this.#onChange();
  }

  #add(entry: LocalEntry): boolean {
    const revocation = revocationIn(entry);
    if (revocation === undefined) return false;
    const logged = { ...revocation, author: entry.author, atMs: hlcMs(entry.hlc), hlc: hlcToHex(entry.hlc) };
    this.#byOrigin.getOrInsert(entry.origin, []).push(logged);
    this.#count(logged);
    // Either the record's timestamp or this node's clock may be ahead, and one wrong clock must not lift a ban.
    if (this.#counts.all >= this.#pruneAt) this.dropObsolete(Math.min(logged.atMs - maxAheadMs, this.#clock.wallMs()));
    return true;
  }

  #count({ kind, author }: Logged): void {
    const counts = this.#counts;
    counts.all++;
    if (kind !== 'session') return;
    counts.sessions++;
    counts.sessionsByAuthor.set(author, (counts.sessionsByAuthor.get(author) ?? 0) + 1);
  }
}
