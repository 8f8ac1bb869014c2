/** Stores the operator's token for this tab only, until the tab is closed. */

import { gatewayPath } from './gateway-path.ts';

/** One host can serve several clusters below different paths, and no cluster may get the token of another. */
const key = `grapevine-token${gatewayPath}`;
let refused: string | undefined;
const listeners = new Set<() => void>();

export function token(): string | null {
  return sessionStorage.getItem(key);
}

/** Why the operator was signed out; undefined after a sign-out by the operator. */
export function refusal(): string | undefined {
  return refused;
}

export function signIn(given: string): void {
  refused = undefined;
  sessionStorage.setItem(key, given);
  for (const listener of listeners) listener();
}

/** Whether an error with this code means that the operator needs another token. */
export function rejectsToken(code: string): boolean {
  return ['UNAUTHENTICATED', 'REVOKED', 'UNKNOWN_CELL', 'WRONG_CELL'].includes(code);
}

/** `why` is the server's reason for rejecting the token. */
export function signOut(why?: string): void {
  refused = why;
  sessionStorage.removeItem(key);
  for (const listener of listeners) listener();
}

/** Calls `listener` after every change. The returned function removes the listener. */
export function onSession(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

/**
 * Reads the token from the link that `npm start` prints. The token is in the URL's fragment, which browsers never send
 * to servers.
 */
export function takeTokenFromAddress(): void {
  const given = new URLSearchParams(location.hash.slice(1)).get('token');
  if (given === null) return;
  // Removes the token from the address bar and the history.
  history.replaceState(null, '', `${location.pathname}#/`);
  signIn(given);
}
