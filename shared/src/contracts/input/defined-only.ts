/** Returns an object without the members that are undefined. */
export function definedOnly<Members extends object>(
  members: Members,
): { [Name in keyof Members]: Exclude<Members[Name], undefined> } {
  const defined = Object.entries(members).filter(([, value]) => value !== undefined);
  return Object.fromEntries(defined) as { [Name in keyof Members]: Exclude<Members[Name], undefined> };
}
