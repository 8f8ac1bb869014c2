import {
  listedMembers,
  type MemberList,
  type RelayedMember,
  renewMs,
} from '@grapevine/shared/contracts/cluster/relay.ts';

/**
 * Milliseconds for which the members that a lost node has reported are still shown. The next node may have just
 * started; after this time, every BFF has sent its list to that node.
 */
const graceMs = 2 * renewMs;

export interface Member {
  /** The same for all connections of one author with one session. */
  readonly id: string;
  /** The authenticated principal. */
  readonly author: string;
  readonly state: unknown;
}

/** How the listed members of a topic have changed. */
export interface PresenceChange {
  readonly joined: readonly Member[];
  readonly updated: readonly Member[];
  /** The ids of the members that have left. */
  readonly left: readonly string[];
  /** The number of all members, including the members that are not listed. */
  readonly count: number;
  /** Whether `joined` has all listed members. */
  readonly isWholeList: boolean;
}

export const noMembers: MemberList = { count: 0, members: [] };

/**
 * The members of a topic as a BFF shows them: the members that its node reports, and for a while the members that an
 * earlier node reported. Times are monotonic.
 */
export class ShownMembers {
  /** Replaced with every change, never modified. */
  list: MemberList = noMembers;
  /** Undefined from the loss of a node until the next node reports. */
  #reported: MemberList | undefined;
  /** Members that only an earlier node has reported, by id. */
  readonly #kept = new Map<string, { readonly member: RelayedMember; readonly untilMs: number }>();
  /** The changes from earlier lists to `list`. Readers that keep up all need the same change. */
  #changes = new WeakMap<MemberList, PresenceChange>();

  report(list: MemberList): void {
    this.#reported = list;
    for (const { id } of list.members) this.#kept.delete(id);
    this.#show();
  }

  loseNode(nowMs: number): void {
    for (const member of this.#reported?.members ?? []) this.#kept.set(member.id, { member, untilMs: nowMs + graceMs });
    this.#reported = undefined;
  }

  /** Drops the members that no node has confirmed in time. Returns whether there were any. */
  expire(nowMs: number): boolean {
    const { size } = this.#kept;
    for (const [id, { untilMs }] of this.#kept) if (untilMs <= nowMs) this.#kept.delete(id);
    if (this.#kept.size === size) return false;
    this.#show();
    return true;
  }

  /** Returns how `list` differs from an earlier value of `list`. */
  changeSince(earlier: MemberList): PresenceChange {
    return this.#changes.getOrInsertComputed(earlier, () => changeBetween(earlier, this.list));
  }

  #show(): void {
    const { count, members: reported } = this.#reported ?? noMembers;
    const kept = this.#kept.values().map(({ member }) => member);
    const members = [...reported, ...kept].slice(0, listedMembers);
    this.list = { count: Math.max(count, members.length), members };
    this.#changes = new WeakMap();
  }
}

function changeBetween(before: MemberList, after: MemberList): PresenceChange {
  const states = new Map(before.members.map(({ id, state }) => [id, state]));
  const remaining = new Set(after.members.map(({ id }) => id));
  const changed = after.members
    .filter(({ id, state }) => states.get(id) !== state)
    .map(({ id, author, state }): Member => ({ id, author, state: JSON.parse(state) }));
  return {
    joined: changed.filter(({ id }) => !states.has(id)),
    updated: changed.filter(({ id }) => states.has(id)),
    left: [...states.keys()].filter((id) => !remaining.has(id)),
    count: after.count,
    isWholeList: before === noMembers,
  };
}
