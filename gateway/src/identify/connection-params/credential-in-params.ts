import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/**
 * The parameter names that the manuals of graphql-ws, Apollo Client and urql use for tokens, and the names for API
 * keys.
 */
const credentialName = /^(?:authorization|token|authToken|x-api-key|apiKey)$/i;
const scheme = /^(?:bearer|apikey)(?: +|$)/i;
/** The credential becomes a header, which a route may pass on, so it may contain only visible ASCII. */
const visibleAscii = /^[\x21-\x7e]+$/;

/**
 * Returns the token or API key in `connectionParams` or their `headers`, without its scheme. An empty text or null is
 * treated as no credential: pages send these values while no user is signed in. Throws `UNAUTHENTICATED` for two
 * different credentials, and for a value that cannot be a credential.
 */
export function credentialInParams(params: unknown): string | undefined {
  const members = membersOf(params);
  const headers = membersOf(members.find(([name]) => name === 'headers')?.[1]);
  const values = [...members, ...headers]
    .filter(([name]) => credentialName.test(name))
    .map(([, value]) => (typeof value === 'string' ? value.trim().replace(scheme, '') : value))
    .filter((value) => value !== '' && value !== null);
  const [credential, other] = new Set(values);
  if (other !== undefined) throw new GrapevineError('UNAUTHENTICATED', 'connectionParams have two credentials.');
  if (credential === undefined || (typeof credential === 'string' && visibleAscii.test(credential))) return credential;
  throw new GrapevineError('UNAUTHENTICATED', 'connectionParams must read: { authorization: "Bearer <token>" }.');
}

function membersOf(value: unknown): [string, unknown][] {
  return typeof value === 'object' && value !== null ? Object.entries(value) : [];
}
