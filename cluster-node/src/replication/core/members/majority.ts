/** More than half of the members, so that any two majorities have a member in common. */
export function majorityOf(members: number): number {
  return Math.floor(members / 2) + 1;
}

export function isMajority(count: number, members: number): boolean {
  return count >= majorityOf(members);
}
