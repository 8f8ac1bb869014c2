/**
 * Returns whether the link is tested with this version of Apollo Client, and warns if not. Version 3 gives a link
 * neither the client nor the version number. So only a release before 3.12 is recognized as untested, because its cache
 * is missing `lookupFragment`.
 */
export function checkVersion(version: string | undefined, cache: object): boolean {
  const [major, minor = 0, patch = 0] = version?.split('.').map((part) => Number.parseInt(part, 10)) ?? [];
  const isInRange = major === undefined ? 'lookupFragment' in cache : major === 4 && (minor - 3 || patch - 8) >= 0;
  if (isInRange && 'watches' in cache) return true;
  console.warn(
    'grapevine/apollo is tested with InMemoryCache and Apollo Client 3.14.1 or 4.3.8. ' +
      `With version ${version ?? 3} and this cache, it refetches a list after each event.`,
  );
  return false;
}
