import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Caller, Claims } from './caller.ts';
import type { Rate } from './rate.ts';

/** An API key as the gateway stores it: the hash, never the secret. */
export interface ApiKey {
  readonly id: string;
  readonly hash: Uint8Array;
  readonly identity: Caller;
  /** As in the file, where it may be a value that stands for a cell. */
  readonly cell?: string | undefined;
  /** Replaces the rate of its principal. */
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
  /** The key that has opened its cookie. */
  readonly key: Uint8Array;
}

/** What a caller sends to authenticate. */
export type Credential = { readonly token: string } | { readonly apiKey: string } | { readonly session: Session };

/** A stream that stays open long after its caller was authenticated. */
export interface WatchedStream {
  readonly credential: Credential;
  /** The caller when the stream began. */
  readonly identity: Caller;
  /** `refusal`: the error that a new request with the credential would get, unless it has only lost a scope. */
  readonly endStream: (refusal?: GrapevineError) => void;
}
