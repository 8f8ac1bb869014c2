import { timingSafeEqual } from 'node:crypto';
import { distinctScopes } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { apiKeyFileSchema, apiKeyHash, apiKeyIdOf } from '@grapevine/shared/identity/api-key.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { type ApiKey, proofOfApiKey } from '../request/credential.ts';
import type { CellAssignment } from './cell-assignment.ts';
import { readCredentials, unusableCredentials } from './credential-file.ts';
import type { ApiKeySet, Credentials } from './credentials.ts';
import { rejectRevoked } from './revocations/revocations.ts';
import { reservedSubjectReason } from './tokens/issuers.ts';

const what = 'API keys';

/** The hash that a key is compared with if its id is unknown, so that response times do not reveal which ids exist. */
const unknownKeyHash = new Uint8Array(32);

/**
 * Parses the API key file. No subject may look like a principal of one of `issuerNames`. Throws `CONFIG_INVALID` naming
 * `path` and what is wrong.
 */
export function parseApiKeys(text: string, path: string, issuerNames: readonly string[] = []): ApiKeySet {
  const keys = new Map<string, ApiKey>();
  const { keys: entries } = readCredentials(apiKeyFileSchema, text, what, path);
  for (const { id, sha256, subject, scopes, ownScopes, cell, rate, expires } of entries) {
    if (keys.has(id)) throw unusableCredentials(what, path, `two keys have the id ${id}`);
    // NUL is refused here as it is in tokens, because nodes join an author and an idempotency key with NUL.
    if (subject.includes('\0')) throw unusableCredentials(what, path, `key ${id}: its subject contains NUL`);
    const reason = reservedSubjectReason(subject, issuerNames);
    if (reason !== undefined) throw unusableCredentials(what, path, `key ${id}: ${reason}`);
    keys.set(id, {
      id,
      hash: Buffer.from(sha256, 'hex'),
      identity: { subject, scopes: distinctScopes(scopes), ...(ownScopes && { ownScopes }) },
      cell,
      rate,
      expiresMs: expires === undefined ? Number.POSITIVE_INFINITY : Date.parse(expires),
    });
  }
  return keys;
}

type ApiKeyCredentials = Pick<Credentials, 'apiKeys' | 'revocations' | 'cells'>;

/** Checks API keys against the current set. */
export class ApiKeyVerifier {
  readonly #credentials: ApiKeyCredentials;
  readonly #clock: Clock;
  /**
   * Each key with its cell resolved. Cached, so that a key keeps the same identity object, whose signed headers are
   * reused.
   */
  readonly #inCells = new WeakMap<ApiKey, ApiKey>();

  constructor(credentials: ApiKeyCredentials, clock: Clock) {
    this.#credentials = credentials;
    this.#clock = clock;
  }

  /**
   * Returns the API key whose id and secret are in `text`. Throws `UNAUTHENTICATED`, `UNKNOWN_CELL` or `REVOKED`. Wrong
   * secrets and unknown ids take the same time.
   */
  verify(text: string): ApiKey {
    const { apiKeys, revocations, cells } = this.#credentials;
    const id = apiKeyIdOf(text);
    if (id === undefined) throw invalidApiKey('it must have the form gvk_<id>_<secret>');
    const key = apiKeys.get(id);
    if (!timingSafeEqual(apiKeyHash(text), key?.hash ?? unknownKeyHash) || key === undefined)
      throw invalidApiKey('it is unknown');
    if (this.#clock.wallMs() >= key.expiresMs) throw invalidApiKey('it has expired');
    const valid = cells === undefined ? key : this.#inCell(key, cells);
    rejectRevoked(revocations, proofOfApiKey(valid).revocable);
    return valid;
  }

  #inCell(key: ApiKey, cells: CellAssignment): ApiKey {
    return this.#inCells.getOrInsertComputed(key, () => ({
      ...key,
      identity: { ...key.identity, cell: cells.ofApiKey(key.cell) },
    }));
  }
}

function invalidApiKey(reason: string): GrapevineError {
  return new GrapevineError('UNAUTHENTICATED', `The API key was rejected: ${reason}.`);
}
