import { memberBytes } from '../../../network/wire/limits.ts';
import type { MemberDigest } from '../../../network/wire/messages.ts';

/** A member and its current record. */
export interface MemberWithRecord {
  readonly digest: MemberDigest;
}

/**
 * Chooses the member records that are sent with gossip messages, like the dissemination component of SWIM (Das, Gupta,
 * Motivala, 2002). News comes first, a limited number of times. Then the other records take turns, so that members that
 * missed the news still receive it.
 */
export class Dissemination {
  #members: MemberWithRecord[] = [];
  /** For each changed record, the number of digests in which it still comes first. */
  readonly #news = new Map<MemberWithRecord, number>();
  /** Index of the member whose turn is next. */
  #turn = 0;

  get hasNews(): boolean {
    return this.#news.size > 0;
  }

  /** Adds a member, whose record comes first in the next `digests` digests. */
  add(member: MemberWithRecord, digests: number): void {
    this.#members.push(member);
    this.announce(member, digests);
  }

  /** Puts a changed record first in the next `digests` digests. */
  announce(member: MemberWithRecord, digests: number): void {
    this.#news.set(member, digests);
  }

  remove(member: MemberWithRecord): void {
    this.#members = this.#members.filter((other) => other !== member);
    this.#news.delete(member);
  }

  /**
   * Returns `self`, the news and some of the other records: at most `limit` records and `maxBytes`. `self` is always
   * included, and one other record if both fit into `pairBytes`. Sorted by name.
   */
  digest(self: MemberDigest, limit: number, maxBytes: number, pairBytes: number): MemberDigest[] {
    const chosen = new Set([self]);
    let room = maxBytes - memberBytes(self);
    const choose = ({ digest }: MemberWithRecord): boolean => {
      if (chosen.has(digest)) return true;
      const fitsAsPair = chosen.size === 1 && memberBytes(self) + memberBytes(digest) <= pairBytes;
      if (memberBytes(digest) > room && !fitsAsPair) return false;
      chosen.add(digest);
      room -= memberBytes(digest);
      return true;
    };
    for (const [member, digests] of this.#news) {
      if (chosen.size >= limit) break;
      if (!choose(member)) continue;
      if (digests > 1) this.#news.set(member, digests - 1);
      else this.#news.delete(member);
    }
    for (let tried = 0; tried < this.#members.length && chosen.size < limit; tried++) {
      const next = this.#members[this.#turn % this.#members.length];
      const isIn = next !== undefined && choose(next);
      // If a record does not fit, it starts the next digest. If the record was already the first to be tried, it is
      // skipped, because it may never fit.
      if (!isIn && tried > 0) break;
      this.#turn++;
    }
    return [...chosen].sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}
