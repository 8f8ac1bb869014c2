import type { IncomingHttpHeaders } from 'node:http';
import { builtInBffs } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { apiKeyPrefix } from '@grapevine/shared/identity/api-key.ts';
import type { AddressRates } from '../../limit/address-rates.ts';
import { type Proof, proofOfApiKey, proofOfSession, type SentCredential } from '../../request/credential.ts';
import type { EdgeRequest, RequestContext, Step } from '../../request/request-context.ts';
import { offeredBearer } from '../bearer-subprotocol.ts';
import { challenge } from '../challenge.ts';
import { notActing, rejectedIdentity } from '../returned-identity.ts';
import { isServiceIdentity } from '../service-identity.ts';
import type { SessionGate } from '../sign-in/session-gate.ts';
import type { StreamWatch, Verifiers } from '../stream-watch.ts';

/** Precedes a token (RFC 6750 section 2.1). Schemes are case-insensitive (RFC 9110 section 11.1). */
const bearerPattern = /^bearer +/i;
const apiKeyPattern = /^apikey +(\S+)$/i;
/** Browsers add these schemes by themselves once a proxy in front of the gateway has asked for them. */
const proxyLoginPattern = /^(basic|digest|negotiate|ntlm) /i;
const apiKeyHeader = 'x-api-key';

/**
 * Authenticates the caller by a bearer token or an API key in the headers, or by the token that a WebSocket offers as a
 * subprotocol. Without these credentials, a session cookie is used if `gate` admits it. Tokens in the URL are ignored,
 * because they would appear in logs. Public routes need no credentials, and ignore any that are sent. A cached token
 * passes synchronously.
 *
 * - `streams` checks the caller of a stream until the stream ends.
 * - `rates` limits signature checks and rejections.
 * - The upstreams in `acting` may send the identity of their caller as a bearer token.
 */
export function authenticate(
  { tokens, apiKeys, returned, streams }: Verifiers & { readonly streams: StreamWatch },
  rates: AddressRates,
  acting: ReadonlySet<string>,
  gate?: SessionGate,
): Step {
  const verifyReturned = async (jwt: string, context: RequestContext): Promise<Proof> => {
    const { route } = context;
    // A returned identity is valid only on the routes of the BFFs. Another service would get a newly signed identity,
    // so two services could renew their identities for ever by calling each other.
    if (route === undefined || route.isExtra || !builtInBffs.includes(route.upstream ?? '')) {
      throw rejectedIdentity('it is valid only on the built-in routes');
    }
    const proof = await returned.verify(jwt, (check) => rates.check(context, jwt, check));
    if (!acting.has(proof.upstream)) throw notActing(proof.upstream);
    context.apiKey = proof.apiKey;
    return proof;
  };
  return (request, response, next) => {
    const { context, headers } = request;
    if (context.isPreflight || context.verdict?.isPublic === true) return next();
    const needsCaller = context.verdict?.needsCaller !== false;
    const reject = (error: unknown): never => {
      context.setResponseHeader('www-authenticate', challenge(context.credential));
      throw error;
    };
    const countAndReject = async (error: unknown): Promise<never> => {
      await rates.admit('anonymous', context);
      return reject(error);
    };
    const accept = (proof: Proof): void => {
      context.identity = proof.identity;
      context.proof = proof;
      if (!context.finished) next();
    };
    context.streams = streams;
    const withoutCaller = async (error: unknown): Promise<void> => {
      const isSignedOut = error instanceof GrapevineError && error.status === 401;
      if (isSignedOut && !needsCaller) return void (context.finished || next());
      const location = isSignedOut ? gate?.signInFor(request) : undefined;
      if (location === undefined) return countAndReject(error);
      await rates.admit('anonymous', context);
      response.writeHead(303, [...context.responseHeaders, 'location', location, 'cache-control', 'no-store']).end();
    };
    if (gate?.isFor(request) === true && !sendsCredential(request)) {
      return gate.admit(request).then((session) => {
        context.credential = { session };
        accept(proofOfSession(session));
      }, withoutCaller);
    }
    if (!needsCaller && !sendsCredential(request)) return next();
    if (context.isAccepted && !sendsCredential(request)) {
      return countAndReject(unauthenticated('Send a token in connectionParams: { authorization: "Bearer <token>" }.'));
    }
    const subprotocol = context.upgrade === undefined ? undefined : offeredBearer(headers);
    const credential = subprotocol === undefined ? (ownApiKey(request) ?? credentialIn(headers)) : bearer(subprotocol);
    if (credential instanceof GrapevineError) return countAndReject(credential);
    context.credential = credential;
    if ('apiKey' in credential) {
      try {
        context.apiKey = apiKeys.verify(credential.apiKey);
      } catch (error) {
        return countAndReject(error);
      }
      return accept(proofOfApiKey(context.apiKey));
    }
    if ('returned' in credential) return verifyReturned(credential.returned, context).then(accept, countAndReject);
    const { token } = credential;
    const known = tokens.lookUp(token);
    if (known !== undefined) return accept(known);
    return rates.check(context, token, () => tokens.verify(token).catch(reject)).then(accept);
  };
}

/** Whether a request has a token or an API key, valid or not. */
export function sendsCredential(request: EdgeRequest): boolean {
  const { context, headers } = request;
  const subprotocol = context.upgrade === undefined ? undefined : offeredBearer(headers);
  return (subprotocol ?? authorizationIn(headers) ?? headers[apiKeyHeader] ?? ownApiKey(request)) !== undefined;
}

/** Returns the key in the route's own header for API keys. */
function ownApiKey({ context, headers }: EdgeRequest): SentCredential | undefined {
  const name = context.verdict?.apiKeyHeader;
  return name === undefined || headers[name] === undefined ? undefined : { apiKey: String(headers[name]) };
}

/**
 * Returns the credential in the headers, or the error. Two credentials could name two callers, so two different
 * credentials are rejected. Generated clients often send the same credential in every way that the description of an
 * API allows.
 */
function credentialIn(headers: IncomingHttpHeaders): SentCredential | GrapevineError {
  const { authorization, [apiKeyHeader]: apiKey } = headers;
  if (apiKey !== undefined && authorizationIn(headers) === undefined) return { apiKey: String(apiKey) };
  if (authorization === undefined) {
    return unauthenticated('Send a token in the header Authorization: Bearer <token>, or an API key in X-API-Key.');
  }
  if (apiKey !== undefined && authorization !== `Bearer ${String(apiKey)}`) {
    return unauthenticated('Send a token or an API key, not both.');
  }
  const scheme = bearerPattern.exec(authorization)?.[0];
  if (scheme !== undefined) return bearer(authorization.slice(scheme.length));
  const inAuthorization = apiKeyPattern.exec(authorization)?.[1];
  if (inAuthorization !== undefined) return { apiKey: inAuthorization };
  return unauthenticated('The Authorization header must read: Bearer <token>, or ApiKey <key>.');
}

/** Returns `Authorization`, unless that header is meant for a proxy. */
function authorizationIn({ authorization }: IncomingHttpHeaders): string | undefined {
  return authorization === undefined || proxyLoginPattern.test(authorization) ? undefined : authorization;
}

/**
 * Many client libraries know only the scheme `Bearer`, so a bearer token can also be an API key or a returned identity.
 */
function bearer(text: string): SentCredential {
  if (text.startsWith(apiKeyPrefix)) return { apiKey: text };
  return isServiceIdentity(text) ? { returned: text } : { token: text };
}

function unauthenticated(detail: string): GrapevineError {
  return new GrapevineError('UNAUTHENTICATED', detail);
}
