import type { Rate } from '@grapevine/shared/contracts/edge/rate.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Caller, Claims } from './caller.ts';

/** The ways to revoke a credential. */
export interface Revocable {
  /** `jti` of a token. */
  readonly tokenId?: string | undefined;
  /** See `tokenDigest`. */
  readonly tokenDigest?: string | undefined;
  readonly apiKeyId?: string | undefined;
  /**
   * When the credential was issued, by the clock of its issuer. `iat` has whole seconds, so a token is treated as
   * issued at the start of its second.
   */
  readonly issuedAtMs?: number | undefined;
  /** The principal, with all its credentials. */
  readonly subject: string;
  /** The cell whose revocations apply, if there are cells. */
  readonly cell?: string | undefined;
}

/** A caller whose credential was verified, with the ids under which that credential can be revoked, and its expiry. */
export interface Proof {
  readonly identity: Caller;
  readonly revocable: Revocable;
  /** First wall-clock millisecond at which the credential is no longer valid. */
  readonly expiresMs: number;
}

/** An API key as the gateway stores it: the hash, never the secret. */
export interface ApiKey {
  readonly id: string;
  readonly hash: Uint8Array;
  readonly identity: Caller;
  /** The key's cell as written in the file: the name of a cell, or a value that maps to a cell. */
  readonly cell?: string | undefined;
  /** Replaces the rate of the key's principal. */
  readonly rate: Rate | undefined;
  /** First wall-clock millisecond at which the key is no longer valid. */
  readonly expiresMs: number;
}

/** What a session cookie says. */
export interface Session {
  /** Revokes the session, like the `jti` of a token. */
  readonly tokenId: string;
  readonly issuer: string;
  readonly issuedAtMs: number;
  readonly expiresMs: number;
  /** The value of the claim that has chosen the cell. */
  readonly tenant?: string | undefined;
  readonly identity: Caller & { readonly ownScopes: readonly string[]; readonly claims: Claims };
  /** Stands for the principal in headers and subprotocols, which allow few characters. */
  readonly tag: string;
  /** The key that has decrypted the session's cookie. */
  readonly key: Uint8Array;
}

/** A credential in a header. `returned` is the identity with which a service acts for its caller. */
export type SentCredential = { readonly token: string } | { readonly apiKey: string } | { readonly returned: string };

/** What a caller sends to authenticate. */
export type Credential = SentCredential | { readonly session: Session };

export function proofOfApiKey({ id, identity, expiresMs }: ApiKey): Proof {
  return { identity, revocable: { apiKeyId: id, subject: identity.subject, cell: identity.cell }, expiresMs };
}

export function proofOfSession({ identity, tokenId, issuedAtMs, expiresMs }: Session): Proof {
  return { identity, revocable: { subject: identity.subject, tokenId, issuedAtMs, cell: identity.cell }, expiresMs };
}

/** A stream that stays open long after its caller was authenticated. */
export interface WatchedStream {
  readonly credential: Credential;
  /** The caller when the stream began. */
  readonly identity: Caller;
  /**
   * `refusal`: the error that a new request with the credential would get, or undefined if the credential has only lost
   * a scope.
   */
  readonly endStream: (refusal?: GrapevineError) => void;
}
