import { maxMemberSums, memberBytes } from '../../../network/wire/limits.ts';
import type { MemberDigest, MembersRequest } from '../../../network/wire/messages.ts';
import { isGone } from './member-record.ts';

/**
 * Approximate number of members per sum. Their records fit into one datagram, so one missing member costs no more than
 * that.
 */
const membersPerSum = 16;

/**
 * Returns checksums of a member list. The number of sums depends on the length of the list; each sum covers the members
 * whose origins start with the same bits. A sum includes each member that is not gone, by origin and start. A sum
 * leaves out members that are gone, because nodes forget them at different times, and heartbeats, because they always
 * change. Origins are hashes, so the parts have about the same size.
 *
 * Two different parts have equal sums with a probability of 2^-32. A peer can invent an origin that cancels another
 * origin, but the records in pulls still reveal the hidden member.
 */
export function memberSums(members: readonly MemberDigest[]): number[] {
  let parts = 1;
  while (parts < maxMemberSums && parts * membersPerSum < members.length) parts *= 2;
  return partsOf(members, parts).map(sumOf);
}

/** A part of a member list that a peer may be missing, and the start of the next part. */
export interface MembersPage {
  readonly members: readonly MemberDigest[];
  /** The first origin that did not fit. Undefined if nothing is left. */
  readonly next: string | undefined;
}

/**
 * Returns the members from the origin `from` on, in the parts whose sums differ from the sums in the request: at most
 * `limit` records and `maxBytes`, by origin. This includes members that are gone, because the requester may not know
 * that they are gone. Each origin must occur only once in `members`.
 */
export function differingMembers(
  { from, sums }: Pick<MembersRequest, 'from' | 'sums'>,
  members: readonly MemberDigest[],
  limit: number,
  maxBytes: number,
): MembersPage {
  const page: MemberDigest[] = [];
  let room = maxBytes;
  for (const [index, part] of partsOf(members, sums.length).entries()) {
    if (sumOf(part) === sums[index]) continue;
    for (const member of part.sort(byOrigin)) {
      const bytes = memberBytes(member);
      // A record that fits into no datagram must not block the other records.
      if (member.origin < from || bytes > maxBytes) continue;
      if (page.length === limit || bytes > room) return { members: page, next: member.origin };
      page.push(member);
      room -= bytes;
    }
  }
  return { members: page, next: undefined };
}

/** `parts` is a power of two, at most 64. */
function partsOf(members: readonly MemberDigest[], parts: number): MemberDigest[][] {
  const split: MemberDigest[][] = Array.from({ length: parts }, () => []);
  for (const member of members) {
    split[(Number.parseInt(member.origin.slice(0, 2), 16) * parts) >> 8]?.push(member);
  }
  return split;
}

/** u32. */
function sumOf(part: readonly MemberDigest[]): number {
  let sum = 0;
  for (const member of part) if (!isGone(member)) sum = (sum + startHash(member)) >>> 0;
  return sum;
}

/**
 * Returns 32 bits that identify one start of one origin. The factor is odd, so that every bit of the boot epoch counts.
 */
function startHash({ origin, bootEpoch }: MemberDigest): number {
  return Number.parseInt(origin.slice(8, 16), 16) ^ Math.imul(bootEpoch >>> 0, 0x9e37_79b1);
}

function byOrigin(a: MemberDigest, b: MemberDigest): number {
  return a.origin < b.origin ? -1 : 1;
}
