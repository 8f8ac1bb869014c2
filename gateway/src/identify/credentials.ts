import type { ApiKey } from '../request/credential.ts';
import type { CellAssignment } from './cell-assignment.ts';
import type { Revocations } from './revocations/revocations.ts';
import type { TokenKeys } from './tokens/token-keys.ts';

/** Key id → key. */
export type ApiKeySet = ReadonlyMap<string, ApiKey>;

/** What callers are checked against. Each read returns the current values. */
export interface Credentials {
  /** The keys of the main issuer. */
  readonly tokenKeys: TokenKeys;
  /** The keys of the additional issuers, by name. */
  readonly issuerKeys?: ReadonlyMap<string, TokenKeys>;
  readonly apiKeys: ApiKeySet;
  readonly revocations: Revocations;
  /** Undefined without cells. */
  readonly cells?: CellAssignment | undefined;
}
