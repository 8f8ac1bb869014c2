import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { rateKeyOf } from '../../limit/address-key.ts';
import type { AddressRates } from '../../limit/address-rates.ts';
import type { KeyedRateLimiter } from '../../limit/rate-limiter.ts';
import { keyIn } from '../../request/cell.ts';
import type { Session } from '../../request/credential.ts';
import type { EdgeRequest } from '../../request/request-context.ts';
import type { CellAssignment } from '../cell-assignment.ts';
import { callerOf } from '../claims.ts';
import { unmetClaim } from '../required-claims.ts';
import type { ClusterRevocations } from '../revocations/cluster-revocations.ts';
import type { SignIn } from './open-sign-in.ts';
import { noPendingLogin } from './pending-logins.ts';
import { requireOwnSession, type SessionGate } from './session-gate.ts';

/** The largest callback that a provider can post as a form. Its parameters have to fit into a URL afterwards. */
const maxFormBytes = 8_192;
const callbackParameters = ['code', 'state', 'iss', 'error', 'error_description'];

/** A redirect, JSON, or no content. */
export type Reply = URL | object | undefined;

export interface EndpointParts extends SignIn {
  readonly gate: SessionGate;
  readonly revocations: ClusterRevocations;
  readonly cells: CellAssignment | undefined;
  readonly clock: Clock;
  readonly byAddress: AddressRates;
  readonly byPrincipal: KeyedRateLimiter;
  /** `signIn.rate`, for the requests that lead to the provider. */
  readonly bySignIn: KeyedRateLimiter;
}

type Handler = (parts: EndpointParts, request: EdgeRequest, query: URLSearchParams) => Promise<Reply>;

/** The handlers by path and method. */
export const endpoints: ReadonlyMap<string, Readonly<Record<string, Handler>>> = new Map([
  ['/auth/login', { GET: login }],
  ['/auth/callback', { GET: callback, POST: repeatAsGet }],
  ['/auth/user', { GET: user }],
  ['/auth/logout', { POST: logout }],
  ['/auth/logout/provider', { GET: logoutAtProvider }],
]);

/** Maximum length of the URL in `returnTo`, which has to fit into a cookie. */
const maxReturnLength = 2_000;
/** Enough for an e-mail address or an invitation. The redirect has to fit into the buffers of proxies. */
const maxParameterLength = 256;
const prompts = ['login', 'select_account', 'consent', 'create', 'none'];
/** What a provider responds to `prompt=none` if it would have to show a page (OpenID Connect Core section 3.1.2.6). */
const needsPage = /^(login|interaction|consent|account_selection)_required$/;

async function login(parts: EndpointParts, request: EdgeRequest, query: URLSearchParams): Promise<Reply> {
  await limitProviderUse(parts, request);
  const returnTo = returnAddress(parts, query.get('returnTo') ?? '/');
  const prompt = query.get('prompt') ?? undefined;
  if (prompt !== undefined && !prompts.includes(prompt)) {
    throw new GrapevineError('INVALID_ARGUMENT', `Expected one of ${prompts.join(', ')} as prompt.`);
  }
  const passed = [...query].filter(([name]) => parts.config.pageParameters.includes(name));
  const [tooLong] = passed.find(([, value]) => value.length > maxParameterLength) ?? [];
  if (tooLong !== undefined) {
    throw new GrapevineError('INVALID_ARGUMENT', `Expected at most ${maxParameterLength} characters as ${tooLong}.`);
  }
  const { url, ...secrets } = await parts.provider.begin({ ...Object.fromEntries(passed), ...(prompt && { prompt }) });
  await parts.logins.add(request, { ...secrets, returnTo, ...(prompt === 'none' && { isSilent: true }) });
  return url;
}

async function limitProviderUse({ bySignIn }: EndpointParts, { context }: EdgeRequest): Promise<void> {
  await bySignIn.admit(rateKeyOf(context.address), context, { whose: 'this address' });
}

/** Without this check, links to the gateway could lead users to any site (an open redirect). */
function returnAddress({ config, gate }: EndpointParts, text: string): string {
  const url = URL.parse(text, config.publicUrl);
  // The origin of a `blob:` URL is the origin of the URL inside it.
  if (url === null || !gate.trusts(`${url.protocol}//${url.host}`)) {
    const message = `returnTo must be a page of ${config.publicUrl}, or of an origin that gateway.cors allows with credentials.`;
    throw new GrapevineError('RETURN_ADDRESS_REFUSED', message);
  }
  if (url.href.length <= maxReturnLength) return url.href;
  const message = `returnTo has ${url.href.length} characters, expected at most ${maxReturnLength}.`;
  throw new GrapevineError('RETURN_ADDRESS_REFUSED', message);
}

/** Browsers send no `SameSite=Lax` cookie with a form of another site, but they do with the GET that follows. */
async function repeatAsGet({ config, byAddress }: EndpointParts, request: EdgeRequest): Promise<Reply> {
  await byAddress.admit('sign-in', request.context);
  return new URL(`/auth/callback?${await postedCallback(request)}`, config.publicUrl);
}

async function callback(parts: EndpointParts, request: EdgeRequest, query: URLSearchParams): Promise<Reply> {
  const { config, issuer, cells, logger } = parts;
  const pending = await parts.logins.take(request, query.get('state') ?? '');
  // The first callback of a login is not charged, because the request that began the login has paid for it. The user
  // has just typed a password, and must not be refused now.
  if (pending?.isFirstReturn !== true) await limitProviderUse(parts, request);
  if (pending === undefined) {
    // The Back button leads a user who is signed in to the provider, and from there to here.
    if ((await sessionOf(parts, request)) === undefined) throw noPendingLogin();
    return new URL(config.publicUrl);
  }
  if (pending.isSilent === true && needsPage.test(query.get('error') ?? '')) return new URL(pending.returnTo);
  const { claims, idToken } = await parts.provider.complete(query, pending);
  const unmet = unmetClaim(claims, config.require ?? issuer.claims.require);
  if (unmet !== undefined) {
    throw new GrapevineError(
      'FORBIDDEN',
      `This account cannot sign in: its claim ${unmet} is missing or has another value than required.`,
    );
  }
  const caller = callerOf(claims, issuer, cells?.ofClaims(claims, issuer.name));
  // Other tabs may have streams of the browser's previous session, and signing out must end those streams too.
  const previous = await sessionOf(parts, request);
  const isSameUser = previous?.identity.subject === caller.subject && previous.identity.cell === caller.cell;
  const tenant = cells?.tenantOf(claims, issuer.name);
  const cookie = await parts.sessions.begin(caller, tenant, isSameUser ? previous.tokenId : undefined);
  if (previous !== undefined && !isSameUser) {
    // The cell of the previous session may be down, which must not keep a user of another cell from signing in. The new
    // cookie replaces the old cookie anyway.
    await revoke(parts, previous).catch((error: unknown) =>
      logger.warn({ err: error }, 'could not revoke the previous session of a browser'),
    );
  }
  if (!(await parts.hints.keep(request, idToken, config.sessionSeconds))) {
    logger.warn(
      { subject: caller.subject },
      'an ID token is too long for a cookie, so signing out cannot send it to the provider',
    );
  }
  request.context.responseHeaders.push(...cookie);
  return new URL(pending.returnTo);
}

async function user({ gate, byPrincipal }: EndpointParts, request: EdgeRequest): Promise<Reply> {
  const session = await gate.admit(request);
  const { identity, expiresMs, tag } = session;
  request.context.identity = identity;
  request.context.credential = { session };
  const { subject: id, claims, scopes, ownScopes, cell } = identity;
  await byPrincipal.admit(keyIn(cell === undefined ? undefined : { name: cell }, id), request.context, {
    whose: 'this principal',
  });
  return { id, claims, scopes: [...scopes, ...ownScopes], expiresAt: new Date(expiresMs).toISOString(), tag };
}

/** Removes the cookie even if the revocation fails: the user may be leaving a shared computer. */
async function logout(parts: EndpointParts, request: EdgeRequest): Promise<Reply> {
  await parts.byAddress.admit('sign-in', request.context);
  const tag = parts.gate.requireTrustedPage(request);
  const session = await sessionOf(parts, request);
  if (session !== undefined) requireOwnSession(tag, session);
  request.context.responseHeaders.push(...parts.sessions.removal());
  await parts.hints.shorten(request);
  if (session === undefined) return undefined;
  request.context.identity = session.identity;
  request.context.credential = { session };
  await revoke(parts, session);
  return undefined;
}

async function logoutAtProvider(parts: EndpointParts, request: EdgeRequest): Promise<Reply> {
  await limitProviderUse(parts, request);
  const { provider, config, hints } = parts;
  const home = new URL(config.publicUrl);
  // With `id_token_hint`, providers sign the user out without asking, and any site can link to this endpoint. So the
  // hint is sent only if the browser's session at the gateway has already ended.
  if ((await sessionOf(parts, request)) !== undefined) return (await provider.logoutUrl(home, undefined)) ?? home;
  const url = await provider.logoutUrl(home, await hints.read(request));
  hints.remove(request);
  return url ?? home;
}

/** Returns the browser's session, unless the session is known to have ended. */
async function sessionOf({ sessions }: EndpointParts, { headers }: EdgeRequest): Promise<Session | undefined> {
  let session: Session | undefined;
  try {
    session = await sessions.open(sessions.cookieIn(headers.cookie));
    return sessions.check(session);
  } catch (error) {
    if (error instanceof GrapevineError && error.code === 'SIGNED_OUT') return undefined;
    if (error instanceof GrapevineError && error.code === 'UNAVAILABLE') return session;
    throw error;
  }
}

async function revoke(
  { revocations, config, clock }: EndpointParts,
  { tokenId, identity, expiresMs }: Session,
): Promise<void> {
  // A later sign-in may have made a cookie with the same id and a later expiry, which the revocation must outlast.
  const lastExpiryMs = Math.max(expiresMs, clock.wallMs() + config.sessionSeconds * 1_000);
  await revocations.byCell.get(identity.cell)?.revokeSession(tokenId, identity.subject, lastExpiryMs);
}

/**
 * Returns the parameters of a callback that came as a form (`response_mode=form_post`). Throws `SIGN_IN_FAILED` if the
 * form is too long or breaks off.
 */
async function postedCallback({ body }: EdgeRequest): Promise<URLSearchParams> {
  let form = Buffer.alloc(0);
  try {
    // Destroying the body would close the connection before the response.
    for await (const chunk of body.iterator({ destroyOnReturn: false })) {
      form = Buffer.concat([form, chunk as Buffer]);
      if (form.length > maxFormBytes) break;
    }
  } catch {
    throw new GrapevineError('SIGN_IN_FAILED', 'The form of the provider broke off.');
  }
  if (form.length > maxFormBytes) {
    throw new GrapevineError('SIGN_IN_FAILED', `The form of the provider has more than ${maxFormBytes} bytes.`);
  }
  return new URLSearchParams(
    [...new URLSearchParams(form.toString())].filter(([name]) => callbackParameters.includes(name)),
  );
}
