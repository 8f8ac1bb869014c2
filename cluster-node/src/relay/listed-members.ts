import { listedMembers, type RelayedMember } from '@grapevine/shared/contracts/cluster/relay.ts';

/** Sessions of one principal that are listed before further ones of any: a person has a few devices and tabs. */
const placesPerPrincipal = 5;

/**
 * Returns the members that a list shows, in the order in which they joined. One principal with many sessions cannot
 * hide the others.
 */
export function listedOf(members: ReadonlyMap<string, RelayedMember>): RelayedMember[] {
  if (members.size <= listedMembers) return [...members.values()];
  const places = new Map<string, number>();
  const seen: { readonly member: RelayedMember; readonly hasPlace: boolean }[] = [];
  let free = listedMembers;
  for (const member of members.values()) {
    const taken = places.get(member.author) ?? 0;
    const hasPlace = taken < placesPerPrincipal;
    places.set(member.author, taken + 1);
    seen.push({ member, hasPlace });
    if (hasPlace && --free === 0) break;
  }
  return seen.filter(({ hasPlace }) => hasPlace || free-- > 0).map(({ member }) => member);
}
