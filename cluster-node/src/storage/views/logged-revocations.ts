import {
  type FollowResponse,
  isObsolete,
  type RecordedRevocation,
  type RevocationPosition,
} from '@grapevine/shared/contracts/revocation.ts';
import { hlcMs, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../../replication/wire/archived-record.ts';
import type { CheckedSegment } from '../store/log-store.ts';
import { revocationIn } from './revocation-record.ts';

interface Logged extends RecordedRevocation {
  /** In hex, which sorts like the number. */
  readonly hlc: string;
}

/** A log with fewer revocations is not searched for obsolete ones. */
const leastPruned = 1_024;

/** The revocations in the logs. They only add up, so all nodes agree, whatever the order in which records arrive. */
export class LoggedRevocations {
  /** Each in the order of its log. `pruneAt`: the length at which obsolete ones are dropped next. */
  readonly #byOrigin = new Map<string, { items: Logged[]; pruneAt: number }>();
  #onChange: () => void = () => undefined;

  /** Sets the function that is called after revocations were added. */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** Returns those that are not obsolete, in no particular order. */
  current(nowMs: number): readonly RecordedRevocation[] {
    return [...this.#byOrigin.values()].flatMap(({ items }) => items.filter((one) => !isObsolete(one, nowMs)));
  }

  /** Returns up to `limit` of those that follow `after`. The position leaves out origins of which this node has no current revocation. */
  after(after: RevocationPosition, limit: number, nowMs: number): FollowResponse {
    const page: FollowResponse = { items: [], position: {}, hasMore: false };
    for (const [origin, { items }] of this.#byOrigin) {
      if (items.findLast((one) => !isObsolete(one, nowMs)) === undefined) {
        this.#byOrigin.delete(origin);
        continue;
      }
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

  /** Replaces everything by what these entries contain. Those of each origin must be in order. */
  load(entries: Iterable<LocalEntry>): void {
    this.#byOrigin.clear();
    for (const entry of entries) this.#add(entry);
    this.#onChange();
  }

  /** Notes a segment that was committed. */
  committed({ entries }: Pick<CheckedSegment, 'entries'>): void {
    let hasAdded = false;
    for (const entry of entries) if (entry !== undefined && this.#add(entry)) hasAdded = true;
    if (hasAdded) this.#onChange();
  }

  #add(entry: LocalEntry): boolean {
    const revocation = revocationIn(entry);
    if (revocation === undefined) return false;
    const atMs = hlcMs(entry.hlc);
    const log = this.#byOrigin.getOrInsertComputed(entry.origin, () => ({ items: [], pruneAt: leastPruned }));
    log.items.push({ ...revocation, author: entry.author, atMs, hlc: hlcToHex(entry.hlc) });
    if (log.items.length >= log.pruneAt) {
      log.items = log.items.filter((one) => !isObsolete(one, atMs));
      log.pruneAt = Math.max(leastPruned, 2 * log.items.length);
    }
    return true;
  }
}
