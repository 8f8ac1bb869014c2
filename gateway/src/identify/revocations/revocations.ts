import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { revocationFileSchema } from '@grapevine/shared/identity/revocation-file.ts';
import type { z } from 'zod';
import type { Revocable } from '../../request/credential.ts';
import { readCredentials, unusableCredentials } from '../credential-file.ts';

/** Credentials that were revoked before they expired. Each call uses the current list. */
export interface Revocations {
  covers(credential: Revocable): boolean;
  /** Whether it is unknown if the credential is revoked, because the list for that credential was not loaded yet. */
  isIncomplete?(credential: Revocable): boolean;
}

const what = 'revocation list';

/** A revocation list together with the contents of its file. */
export interface RevocationList extends Revocations {
  readonly lists: z.output<typeof revocationFileSchema>;
}

/** No credential is revoked. */
export const noRevocations: Revocations = { covers: () => false };

/**
 * Parses a revocation list. Throws `CONFIG_INVALID` naming `path` and what is wrong. `before` is the file's previous
 * contents. A list that had entries in `before`, such as `tokens`, must still exist: if that list were missing, all the
 * credentials in it would become valid again.
 */
export function parseRevocations(text: string, path: string, before?: RevocationList): RevocationList {
  const lists = readCredentials(revocationFileSchema, text, what, path);
  for (const [name, entries = []] of Object.entries(before?.lists ?? {})) {
    if (entries.length === 0 || name in lists) continue;
    throw unusableCredentials(what, path, `the member ${name} is missing; write "${name}": [] to end its revocations`);
  }
  const tokens = new Set(lists.tokens);
  const apiKeys = new Set(lists.apiKeys);
  const subjects = new Set(lists.subjects);
  return {
    lists,
    covers: ({ tokenId, apiKeyId, subject }) =>
      subjects.has(subject) ||
      (tokenId !== undefined && tokens.has(tokenId)) ||
      (apiKeyId !== undefined && apiKeys.has(apiKeyId)),
  };
}

/** Throws `REVOKED` if the credential was revoked, and `UNAVAILABLE` while that is unknown. */
export function rejectRevoked(revocations: Revocations, credential: Revocable): void {
  if (revocations.covers(credential)) throw new GrapevineError('REVOKED', 'These credentials were revoked.');
  if (revocations.isIncomplete?.(credential) !== true) return;
  const message = 'The gateway has just started, and cannot reach the cluster to learn which credentials are revoked.';
  throw new GrapevineError('UNAVAILABLE', message, { retryAfterSeconds: 1 });
}
