import { type GrantedScope, parseScope, type Scope } from '../contracts/scopes.ts';

const endUserScopes: readonly Scope[] = ['messages:read', 'messages:post', 'messages:share'];

interface Principal {
  readonly scopes: readonly GrantedScope[];
  readonly isEndUser?: boolean;
}

/** Verified identities are reused for many requests. */
const known = new WeakMap<object, boolean>();

/**
 * Whether the quotas of end users apply to a principal: such a principal can at most read, post and share keys. A
 * principal that reads all topics and can do nothing else is a service, such as an exporter.
 */
export function isEndUser(identity: Principal): boolean {
  return identity.isEndUser ?? known.getOrInsertComputed(identity, () => hasScopesOfEndUser(identity.scopes));
}

function hasScopesOfEndUser(scopes: readonly GrantedScope[]): boolean {
  const grants = scopes.map((one) => parseScope(one));
  if (!grants.every(({ scope }) => endUserScopes.includes(scope))) return false;
  const onlyReads = grants.every(({ scope }) => scope === 'messages:read');
  return !(onlyReads && grants.some(({ pattern }) => pattern === '*'));
}
