import { createRemoteJWKSet, errors, type JWTVerifyOptions, jwtVerify } from 'jose';
import { serviceIdentity } from '../contracts/edge/service-identity.ts';
import { identityHeader } from '../contracts/headers.ts';

export interface IdentityVerifierOptions {
  /** URL of the gateway, from which its public keys are fetched. Use https unless the network is trusted. */
  readonly gateway: string | URL;
  /** The name of this service under `gateway.upstreams`. Identities for other upstreams are rejected. */
  readonly upstream: string;
}

/** The caller, as authenticated by the gateway. */
export interface VerifiedIdentity {
  /** The principal, which is also the author of its messages. */
  readonly subject: string;
  /** Grapevine's scopes and your own. */
  readonly scopes: readonly string[];
  /** The caller's cell, if the gateway has cells. The same subject in another cell may be another user. */
  readonly cell?: string;
}

/** A request of Express, `node:http`, graphql-yoga or the Fetch API, or a handshake of socket.io. */
export interface RequestWithHeaders {
  readonly headers: Pick<Headers, 'get'> | Readonly<Record<string, string | readonly string[] | undefined>>;
}

/** Why a request has no verified identity. Express responds with its `status`. */
export class IdentityError extends Error {
  override readonly name = 'IdentityError';
  /** `UNAVAILABLE`: the gateway's keys could not be fetched, so the identity may be valid. */
  readonly code: 'UNAUTHENTICATED' | 'UNAVAILABLE';
  readonly status: 401 | 503;

  constructor(code: IdentityError['code'], message: string, options?: { readonly cause: unknown }) {
    super(message, options);
    this.code = code;
    this.status = code === 'UNAVAILABLE' ? 503 : 401;
  }
}

/** Largest accepted difference between the clocks of gateway and service; the same as for BFFs. */
const clockToleranceSeconds = 30;
/** Shortest time between two fetches caused by an unknown key, which may be new or invented. */
const cooldownMs = 1_000;
/** Longest time for which a key that the gateway has withdrawn is still accepted. */
const keysMaxAgeMs = 60_000;

/**
 * Returns a function that verifies the identity which the gateway has added to a request. That function rejects with an
 * `IdentityError`, also for requests on public routes, which have no identity. Create it once: it caches the gateway's
 * keys.
 *
 * @example
 * const identify = identityVerifier({ gateway: 'http://127.0.0.1:8080', upstream: 'shop' });
 * const { subject, scopes } = await identify(request);
 */
export function identityVerifier({
  gateway,
  upstream,
}: IdentityVerifierOptions): (request: RequestWithHeaders) => Promise<VerifiedIdentity> {
  // Without an audience, jose would accept the identities for all upstreams.
  if (typeof upstream !== 'string' || upstream === '') {
    throw new TypeError('Expected the option upstream: the name of this service under gateway.upstreams.');
  }
  const keysUrl = new URL(serviceIdentity.keysPath, gateway);
  const keys = createRemoteJWKSet(keysUrl, { cooldownDuration: cooldownMs, cacheMaxAge: keysMaxAgeMs });
  const keyFor = (...token: Parameters<typeof keys>): ReturnType<typeof keys> =>
    keys(...token).catch((cause: unknown) => {
      if (cause instanceof errors.JWKSNoMatchingKey || cause instanceof errors.JWKSMultipleMatchingKeys) throw cause;
      throw new IdentityError('UNAVAILABLE', `The gateway's keys could not be fetched from ${keysUrl}.`, { cause });
    });
  const options: JWTVerifyOptions = {
    audience: upstream,
    typ: serviceIdentity.type,
    algorithms: [serviceIdentity.algorithm],
    clockTolerance: clockToleranceSeconds,
  };

  return async (request) => {
    try {
      const { payload } = await jwtVerify<{ sub: string; scope: string; cell?: string }>(
        identityIn(request),
        keyFor,
        options,
      );
      const { sub: subject, scope, cell } = payload;
      return { subject, scopes: scope.split(' ').filter((one) => one !== ''), ...(cell && { cell }) };
    } catch (error) {
      throw error instanceof IdentityError ? error : rejected(reasonOf(error, upstream));
    }
  };
}

/**
 * Returns the identity header, without verifying it. Throws an `IdentityError` if the request has no identity for a
 * service.
 */
export function identityIn({ headers }: RequestWithHeaders): string {
  const header = hasGet(headers) ? headers.get(identityHeader) : headers[identityHeader];
  if (typeof header !== 'string')
    throw rejected('there is none; the request bypassed the gateway, or its route is public');
  if (header.startsWith('v1.')) throw rejected('it is for a BFF; set gateway.bffs to a list without this upstream');
  return header;
}

/** Frameworks bring their own class `Headers`. In a plain object, `get` is the value of a header of that name. */
function hasGet(headers: RequestWithHeaders['headers']): headers is Pick<Headers, 'get'> {
  return typeof headers.get === 'function';
}

function reasonOf(error: unknown, upstream: string): string {
  if (error instanceof errors.JWTExpired) return 'it has expired, or the clocks of gateway and service differ';
  if (error instanceof errors.JWTClaimValidationFailed && error.claim === 'aud') {
    return `it is for the upstream ${error.payload.aud}, expected ${upstream}`;
  }
  return 'the gateway has not signed it';
}

function rejected(reason: string): IdentityError {
  return new IdentityError('UNAUTHENTICATED', `The identity of the request was rejected: ${reason}.`);
}
