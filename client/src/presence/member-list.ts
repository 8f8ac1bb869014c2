/** A client that is present in a topic. */
export interface Member<State = unknown> {
  /** Stays the same when the client reconnects or changes its state. Two tabs of one principal have different ids. */
  readonly id: string;
  /** The authenticated principal. */
  readonly author: string;
  readonly state: State;
}

/** By id. A member is replaced only if its state has changed. */
export type MemberList<State> = ReadonlyMap<string, Member<State>>;

/** A change as the server sends it. */
export interface ChangeData<State> {
  readonly joined: readonly Member<State>[];
  readonly updated: readonly Member<State>[];
  readonly left: readonly string[];
  readonly count: number;
}

export interface MemberChanges<State = unknown> {
  readonly joined: readonly Member<State>[];
  readonly updated: readonly Member<State>[];
  readonly left: readonly Member<State>[];
}

/**
 * Returns the list after a change. If `isWhole`, the change has all members, as the first change of a subscription
 * does.
 */
export function listAfter<State>(
  list: MemberList<State>,
  { joined, updated, left }: ChangeData<State>,
  isWhole: boolean,
): MemberList<State> {
  const next = new Map(isWhole ? [] : list);
  for (const id of left) next.delete(id);
  for (const member of [...joined, ...updated]) {
    const known = list.get(member.id);
    const isSame = known !== undefined && JSON.stringify(known.state) === JSON.stringify(member.state);
    next.set(member.id, isSame ? known : member);
  }
  return next;
}

export function changesBetween<State>(before: MemberList<State>, after: MemberList<State>): MemberChanges<State> {
  const changed = [...after.values()].filter((member) => before.get(member.id) !== member);
  return {
    joined: changed.filter(({ id }) => !before.has(id)),
    updated: changed.filter(({ id }) => before.has(id)),
    left: [...before.values()].filter(({ id }) => !after.has(id)),
  };
}
