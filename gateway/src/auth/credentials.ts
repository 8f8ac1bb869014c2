import type { CellAssignment } from '../cells/cell-assignment.ts';
import type { Rate } from '../limits/point-store.ts';
import type { Caller } from './caller.ts';
import type { Revocations } from './revocations.ts';
import type { TokenKeys } from './token-keys.ts';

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

/** Key id → key. */
export type ApiKeySet = ReadonlyMap<string, ApiKey>;

/** What callers are checked against. Each read returns the current values. */
export interface Credentials {
  /** The keys of the main issuer. */
  readonly tokenKeys: TokenKeys;
  /** The keys of the further issuers, by name. */
  readonly issuerKeys?: ReadonlyMap<string, TokenKeys>;
  readonly apiKeys: ApiKeySet;
  readonly revocations: Revocations;
  /** Undefined without cells. */
  readonly cells?: CellAssignment | undefined;
}
