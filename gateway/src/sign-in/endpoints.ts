import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { callerOf } from '../auth/claims.ts';
import type { ClusterRevocations } from '../auth/cluster-revocations.ts';
import type { CellAssignment } from '../cells/cell-assignment.ts';
import type { EdgeRequest } from '../request-context.ts';
import type { SignIn } from './open-sign-in.ts';
import type { SessionGate } from './session-gate.ts';
import type { Session } from './sessions.ts';

/** A redirect, JSON, or no content. */
export type Reply = URL | object | undefined;

export interface EndpointParts extends SignIn {
  readonly gate: SessionGate;
  readonly revocations: ClusterRevocations;
  readonly cells: CellAssignment | undefined;
  readonly clock: Clock;
}

export interface Endpoint {
  readonly method: 'GET' | 'POST';
  /** If so, it counts for `signIn.rate` instead of the limit for all requests. */
  readonly callsProvider: boolean;
  handle(parts: EndpointParts, request: EdgeRequest, query: URLSearchParams): Promise<Reply>;
}

export const endpoints: ReadonlyMap<string, Endpoint> = new Map<string, Endpoint>([
  ['/auth/login', { method: 'GET', callsProvider: true, handle: login }],
  ['/auth/callback', { method: 'GET', callsProvider: true, handle: callback }],
  ['/auth/user', { method: 'GET', callsProvider: false, handle: user }],
  ['/auth/logout', { method: 'POST', callsProvider: false, handle: logout }],
  ['/auth/logout/provider', { method: 'GET', callsProvider: true, handle: logoutAtProvider }],
]);

/** It has to fit into a cookie. */
const maxReturnLength = 2_000;
const prompts = ['login', 'select_account'];

async function login(parts: EndpointParts, request: EdgeRequest, query: URLSearchParams): Promise<Reply> {
  const returnTo = returnAddress(parts, query.get('returnTo') ?? '/');
  const prompt = query.get('prompt') ?? undefined;
  if (prompt !== undefined && !prompts.includes(prompt)) {
    throw new GrapevineError('INVALID_ARGUMENT', `Expected ${prompts.join(' or ')} as prompt.`);
  }
  const { url, ...secrets } = await parts.provider.begin(prompt);
  await parts.logins.add(request, { ...secrets, returnTo });
  return url;
}

/** Without this check, links to the gateway could lead users to any site (an open redirect). */
function returnAddress({ config, gate }: EndpointParts, text: string): string {
  const url = URL.parse(text, config.publicUrl);
  // The origin of a `blob:` URL is that of the URL inside it.
  if (url === null || !gate.trusts(`${url.protocol}//${url.host}`)) {
    const message = `returnTo must be a page of ${config.publicUrl}, or of an origin that gateway.cors allows with credentials.`;
    throw new GrapevineError('RETURN_ADDRESS_REFUSED', message);
  }
  if (url.href.length <= maxReturnLength) return url.href;
  const message = `returnTo has ${url.href.length} characters, expected at most ${maxReturnLength}.`;
  throw new GrapevineError('RETURN_ADDRESS_REFUSED', message);
}

async function callback(parts: EndpointParts, request: EdgeRequest, query: URLSearchParams): Promise<Reply> {
  const pending = await parts.logins.take(request, query.get('state') ?? '');
  const claims = await parts.provider.complete(query, pending);
  const caller = callerOf(claims, parts.issuer, parts.cells?.ofClaims(claims, parts.issuer.name));
  // Other tabs may have streams of the browser's previous session, and signing out must end these too.
  const previous = await sessionOf(parts, request);
  const isSameUser = previous?.identity.subject === caller.subject && previous.identity.cell === caller.cell;
  const cookie = await parts.sessions.begin(caller, isSameUser ? previous.tokenId : undefined);
  if (previous !== undefined && !isSameUser) await revoke(parts, previous);
  request.context.responseHeaders.push(...cookie);
  return new URL(pending.returnTo);
}

async function user({ gate }: EndpointParts, request: EdgeRequest): Promise<Reply> {
  const session = await gate.admit(request);
  const { identity, expiresMs, tag } = session;
  request.context.identity = identity;
  request.context.credential = { session };
  const { subject: id, claims, scopes, ownScopes } = identity;
  return { id, claims, scopes: [...scopes, ...ownScopes], expiresAt: new Date(expiresMs).toISOString(), tag };
}

/** Removes the cookie even if the revocation fails: the user may be leaving a shared computer. */
async function logout(parts: EndpointParts, request: EdgeRequest): Promise<Reply> {
  parts.gate.requireTrustedPage(request);
  request.context.responseHeaders.push(...parts.sessions.removal());
  const session = await sessionOf(parts, request);
  if (session === undefined) return undefined;
  request.context.identity = session.identity;
  request.context.credential = { session };
  await revoke(parts, session);
  return undefined;
}

async function logoutAtProvider({ provider, config }: EndpointParts): Promise<Reply> {
  const home = new URL(config.publicUrl);
  return (await provider.logoutUrl(home)) ?? home;
}

/** Returns the browser's session if it is valid. */
async function sessionOf({ sessions }: EndpointParts, { headers }: EdgeRequest): Promise<Session | undefined> {
  try {
    return sessions.check(await sessions.open(sessions.cookieIn(headers.cookie)));
  } catch (error) {
    if (error instanceof GrapevineError && error.code === 'SIGNED_OUT') return undefined;
    throw error;
  }
}

async function revoke(
  { revocations, config, clock }: EndpointParts,
  { tokenId, identity, expiresMs }: Session,
): Promise<void> {
  // A later sign-in may have made a cookie with the same id.
  const lastExpiryMs = Math.max(expiresMs, clock.wallMs() + config.sessionSeconds * 1_000);
  await revocations.byCell
    .get(identity.cell)
    ?.revokeToken({ tokenId, subject: identity.subject, expiresMs: lastExpiryMs });
}
