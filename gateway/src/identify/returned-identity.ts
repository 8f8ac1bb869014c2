import { hash } from 'node:crypto';
import { serviceIdentity } from '@grapevine/shared/contracts/edge/service-identity.ts';
import { isGrantedScope } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { compactVerify } from 'jose';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import type { ApiKey, Proof } from '../request/credential.ts';
import type { Credentials } from './credentials.ts';
import { rejectRevoked } from './revocations/revocations.ts';
import { keyPairOf } from './service-identity.ts';

/**
 * A signed identity that the gateway sent to a service with `actsForCaller`, and that the service has sent back as its
 * credential. docs/decisions/0077-a-service-acts-for-its-caller.md describes the threats.
 */
export interface ReturnedIdentity extends Proof {
  /** The service that the identity was signed for. */
  readonly upstream: string;
  /** The edge key that has signed the identity. */
  readonly key: Uint8Array;
  /** The caller's API key, if the caller has used an API key. */
  readonly apiKey?: ApiKey;
}

/** Characters of the identities that are cached: enough for 20,000 of the usual size. */
const cachedCharacters = 10_000_000;

const text = z.string().optional();
const claimsSchema = z.object({
  sub: z.string(),
  scope: z.string(),
  cell: text,
  aud: z.string(),
  exp: z.number(),
  credential: z
    .object({ tokenId: text, tokenDigest: text, apiKeyId: text, issuedAtMs: z.number().optional() })
    .optional(),
});

type Checked = Pick<Credentials, 'apiKeys' | 'revocations' | 'cells'>;

/**
 * Verifies returned identities. The result of the signature check is cached; everything else is checked at each use.
 */
export class ReturnedIdentities {
  readonly #credentials: Checked;
  readonly #edgeKeys: IdentityKeys;
  readonly #clock: Clock;
  /** The identities with a valid signature, by the hash of the JWT. */
  readonly #signed = new LRUCache<string, ReturnedIdentity>({ maxSize: cachedCharacters });

  constructor(credentials: Checked, edgeKeys: IdentityKeys, clock: Clock) {
    this.#credentials = credentials;
    this.#edgeKeys = edgeKeys;
    this.#clock = clock;
  }

  /**
   * Throws `UNAUTHENTICATED`, `REVOKED`, or `UNAVAILABLE` while the revocations are unknown. `limit` runs the check of
   * a signature that is not cached.
   */
  async verify(jwt: string, limit = (check: () => Promise<ReturnedIdentity>) => check()): Promise<ReturnedIdentity> {
    const cacheKey = hash('sha256', jwt, 'base64');
    let returned = this.#signed.get(cacheKey);
    if (returned === undefined) {
      returned = await limit(() => this.#open(jwt));
      this.#signed.set(cacheKey, returned, { size: jwt.length });
    }
    const { apiKeys, revocations, cells } = this.#credentials;
    const { identity, revocable, expiresMs, key } = returned;
    if (this.#clock.wallMs() >= expiresMs) throw rejectedIdentity('it has expired');
    if (!this.#edgeKeys.verifying.some((one) => Buffer.compare(one, key) === 0)) throw notSigned();
    if ((identity.cell === undefined) !== (cells === undefined)) throw rejectedIdentity('the cells have changed');
    rejectRevoked(revocations, revocable);
    if (revocable.apiKeyId === undefined) return returned;
    const apiKey = apiKeys.get(revocable.apiKeyId);
    if (apiKey === undefined) throw rejectedIdentity("the caller's API key was removed");
    return { ...returned, apiKey };
  }

  async #open(jwt: string): Promise<ReturnedIdentity> {
    let key: Uint8Array | undefined;
    const keyFor = ({ kid }: { readonly kid?: string }) => {
      key = this.#edgeKeys.verifying.find((one) => keyPairOf(one).publicJwk.kid === kid);
      if (key === undefined) throw notSigned();
      return keyPairOf(key).publicKey;
    };
    const verified = await compactVerify(jwt, keyFor, { algorithms: [serviceIdentity.algorithm] }).catch(() => {});
    if (verified === undefined || key === undefined) throw notSigned();
    const claims = claimsSchema.parse(JSON.parse(Buffer.from(verified.payload).toString()));
    const { sub: subject, cell, aud: upstream, credential } = claims;
    if (credential === undefined) throw notActing(upstream);
    const words = claims.scope.split(' ').filter((word) => word !== '');
    const scopes = words.filter(isGrantedScope);
    const ownScopes = words.filter((word) => !isGrantedScope(word));
    const identity = { subject, scopes, ownScopes, cell };
    return { identity, revocable: { ...credential, subject, cell }, expiresMs: claims.exp * 1_000, upstream, key };
  }
}

export function rejectedIdentity(reason: string): GrapevineError {
  return new GrapevineError('UNAUTHENTICATED', `The identity of a service's caller was rejected: ${reason}.`);
}

export function notActing(upstream: string): GrapevineError {
  return rejectedIdentity(`the upstream ${upstream} does not have the option actsForCaller`);
}

function notSigned(): GrapevineError {
  return rejectedIdentity('the gateway has not signed it');
}
