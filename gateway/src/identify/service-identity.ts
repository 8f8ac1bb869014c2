import { createPrivateKey, createPublicKey, hash, hkdfSync, type KeyObject, sign } from 'node:crypto';
import { serviceIdentity } from '@grapevine/shared/contracts/edge/service-identity.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { JWK } from 'jose';
import type { Caller } from '../request/caller.ts';
import type { Proof } from '../request/credential.ts';

/**
 * A signature costs more than all other steps of a request, so a caller's signed identity is reused for a third of its
 * lifetime. The service then gets the identity with at least two thirds of the lifetime left.
 */
const reuseMs = (serviceIdentity.lifetimeSeconds * 1_000) / 3;

/** What precedes the 32 bytes of an Ed25519 private key in PKCS #8 (RFC 8410 section 7). */
const pkcs8Prefix = Buffer.from('302e020100300506032b657004220420', 'hex');

const fixedHeader = { alg: serviceIdentity.algorithm, typ: serviceIdentity.type };
/** How every identity begins: the whole groups of three bytes before the id of its key, in base64url. */
const jwtStart = encoded(fixedHeader).slice(0, 4 * Math.floor((JSON.stringify(fixedHeader).length - 1) / 3));

interface KeyPair {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
  readonly publicJwk: JWK;
}

/** Signs the identities of callers for one of the operator's own services; see `serviceIdentity`. */
export class ServiceIdentitySigner {
  readonly #edgeKeys: IdentityKeys;
  readonly #upstream: string;
  readonly #clock: Clock;
  readonly #signed = new WeakMap<Caller, { readonly jwt: string; readonly madeMs: number; readonly key: Uint8Array }>();

  constructor(edgeKeys: IdentityKeys, upstream: string, clock: Clock) {
    this.#edgeKeys = edgeKeys;
    this.#upstream = upstream;
    this.#clock = clock;
  }

  /**
   * With the `proof` of the caller, the service can send the identity back to the gateway as a credential: see
   * `ReturnedIdentities`.
   */
  sign(caller: Caller, proof?: Proof): string {
    const nowMs = this.#clock.wallMs();
    const key = this.#edgeKeys.signing;
    const known = this.#signed.get(caller);
    if (known?.key === key && nowMs >= known.madeMs && nowMs < known.madeMs + reuseMs) return known.jwt;
    const jwt = this.#make(caller, keyPairOf(key), Math.floor(nowMs / 1_000), proof);
    this.#signed.set(caller, { jwt, madeMs: nowMs, key });
    return jwt;
  }

  /** jose signs only asynchronously, and requests are forwarded without waiting. */
  #make(caller: Caller, { privateKey, publicJwk }: KeyPair, iat: number, proof: Proof | undefined): string {
    const { subject, scopes, ownScopes = [], cell } = caller;
    const scope = [...scopes, ...ownScopes].join(' ');
    const exp = Math.min(iat + serviceIdentity.lifetimeSeconds, Math.floor((proof?.expiresMs ?? Infinity) / 1_000));
    const credential = proof && { ...proof.revocable, subject: undefined, cell: undefined };
    const claims = { sub: subject, scope, cell, aud: this.#upstream, iat, exp, credential };
    const text = `${encoded({ ...fixedHeader, kid: publicJwk.kid })}.${encoded(claims)}`;
    return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
  }
}

/** Whether a bearer token has the form of an identity for a service. */
export function isServiceIdentity(token: string): boolean {
  return token.startsWith(jwtStart);
}

function encoded(part: object): string {
  return Buffer.from(JSON.stringify(part)).toString('base64url');
}

/**
 * Returns the JWK set with which services verify identities. During a rotation, the set has the next key before that
 * key signs anything.
 */
export function publicIdentityKeys({ verifying }: IdentityKeys): { readonly keys: readonly JWK[] } {
  return { keys: verifying.map((key) => keyPairOf(key).publicJwk) };
}

const keyPairs = new WeakMap<Uint8Array, KeyPair>();

export function keyPairOf(edgeKey: Uint8Array): KeyPair {
  return keyPairs.getOrInsertComputed(edgeKey, deriveKeyPair);
}

/**
 * The pair is derived from an edge key, so that all gateways have the same pair and rotate the pair without another
 * file.
 */
function deriveKeyPair(edgeKey: Uint8Array): KeyPair {
  const seed = new Uint8Array(hkdfSync('sha256', edgeKey, '', 'grapevine service-identity', 32));
  const privateKey = createPrivateKey({ key: Buffer.concat([pkcs8Prefix, seed]), format: 'der', type: 'pkcs8' });
  const publicKey = createPublicKey(privateKey);
  const { x = '' } = publicKey.export({ format: 'jwk' });
  const kid = hash('sha256', x, 'base64url').slice(0, 16);
  return {
    privateKey,
    publicKey,
    publicJwk: { kty: 'OKP', crv: 'Ed25519', x, kid, alg: serviceIdentity.algorithm, use: 'sig' },
  };
}
