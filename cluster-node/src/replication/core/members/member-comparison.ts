import { maxMemberRecords, maxPayload, membersResponseBytes } from '../../../network/wire/limits.ts';
import { everyOrigin, type MembersRequest, type MembersResponse } from '../../../network/wire/messages.ts';
import { differingMembers, memberSums } from './member-sums.ts';
import type { Membership } from './membership.ts';

/**
 * Up to this size, the records in pulls reach every member within a few rounds. Larger clusters also compare member
 * lists.
 */
const smallCluster = 16;
/**
 * Maximum number of pages that are requested in one round: about a thousand records with datagrams of 1,400 bytes. The
 * next round continues a longer list. The limit also protects against a peer that always has another page.
 */
const maxPagesPerRound = 64;

interface PendingRequest {
  readonly requestId: number;
  readonly peer: string;
}

/**
 * Anti-entropy for the member list (Demers et al., 1987). In each round, a node asks one peer for records that the node
 * may be missing, page by page. If the lists are equal, that takes one datagram without a response.
 *
 * News of a single member spreads faster with the few records in pulls. But after hundreds of nodes start at once, or a
 * partition heals, every node has hundreds of records to pass on, and often sends records that the peer already has.
 */
export class MemberComparison {
  readonly #membership: Membership;
  readonly #maxDatagramBytes: number;
  #pending: PendingRequest | undefined;
  #lastRequestId = 0;
  /** The origin at which the next page starts. If a page is lost, the next round requests it from another peer. */
  #from = everyOrigin.from;
  #pages = 0;

  constructor(membership: Membership, maxDatagramBytes: number) {
    this.#membership = membership;
    this.#maxDatagramBytes = maxDatagramBytes;
  }

  /** Returns the request to `peer` for this round. Returns undefined in small clusters, which do not need one. */
  begin(peer: string): MembersRequest | undefined {
    this.#pages = 0;
    return this.#membership.recordsByOrigin().length > smallCluster ? this.#request(peer) : undefined;
  }

  /**
   * Returns the reply to a message of `sender`, whose records have already been merged. A request gets a page of
   * records, unless the lists are equal. A response to this node's last request gets the request for the next page.
   */
  receive(message: MembersRequest | MembersResponse, sender: string): MembersRequest | MembersResponse | undefined {
    return message.type === 'members-request' ? this.#respond(message) : this.#requestNextPage(message, sender);
  }

  #respond(request: MembersRequest): MembersResponse | undefined {
    const room = maxPayload(this.#maxDatagramBytes) - membersResponseBytes;
    const { members, next } = differingMembers(request, this.#membership.recordsByOrigin(), maxMemberRecords, room);
    // No response means that the lists are equal. A request for a later page gets a response even without records,
    // because silence would look like a lost datagram.
    if (members.length === 0 && request.from === everyOrigin.from) return undefined;
    const sorted = members.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    return { type: 'members-response', requestId: request.requestId, next, members: sorted };
  }

  #requestNextPage({ requestId, next }: MembersResponse, sender: string): MembersRequest | undefined {
    if (this.#pending?.requestId !== requestId || this.#pending.peer !== sender) return undefined;
    this.#pending = undefined;
    const hasMore = next !== undefined && next > this.#from;
    this.#from = hasMore ? next : everyOrigin.from;
    return hasMore && this.#pages < maxPagesPerRound ? this.#request(sender) : undefined;
  }

  #request(peer: string): MembersRequest {
    this.#lastRequestId = (this.#lastRequestId + 1) % 0x1_0000_0000;
    this.#pending = { requestId: this.#lastRequestId, peer };
    this.#pages++;
    const sums = memberSums(this.#membership.recordsByOrigin());
    return { type: 'members-request', requestId: this.#lastRequestId, from: this.#from, sums };
  }
}
