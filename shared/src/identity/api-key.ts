import { createHash } from 'node:crypto';
import { z } from 'zod';
import { rateSchema } from '../contracts/edge/rate.ts';
import { grantedScopeSchema, maxScopesLength } from '../contracts/scopes.ts';
import { toBase64Url } from '../encoding/base64url.ts';
import type { Random } from '../ports/random.ts';
import { ownScopeSchema } from './own-scopes.ts';

const idBytes = 8;
const secretBytes = 32;
/** Lets secret scanners recognize leaked keys. No token begins like this. */
export const apiKeyPrefix = 'gvk_';
/** `gvk_<id>_<secret>` */
const pattern = /^gvk_([0-9a-f]{16})_[A-Za-z0-9_-]{43}$/;

/** Maximum number of a key's `ownScopes`, because these scopes are sent to upstreams in a header. */
export const maxOwnScopes = 100;

/** An RFC 3339 time. A space instead of the T and an offset without a colon are accepted too. */
const expiry = z.preprocess(
  (value) =>
    typeof value === 'string'
      ? value
          .trim()
          .replace(/^([\d-]{10}) /, '$1T')
          .replace(/([+-]\d\d)(\d\d)$/, '$1:$2')
      : value,
  z.iso.datetime({
    offset: true,
    error: 'expected a time with its zone, such as 2026-12-31T23:59:59Z or 2026-12-31T23:59:59+02:00',
  }),
);

/** One entry of the API key file. It contains only the hash of the key. */
const apiKeyEntrySchema = z.strictObject({
  id: z.string().regex(/^[0-9a-f]{16}$/, 'expected 16 hexadecimal digits'),
  sha256: z.string().regex(/^[0-9a-f]{64}$/, 'expected 64 hexadecimal digits'),
  /** The principal. */
  subject: z.string().min(1).max(256).normalize('NFC'),
  scopes: z
    .array(grantedScopeSchema)
    .refine(
      (scopes) => scopes.join(' ').length <= maxScopesLength,
      `expected at most ${maxScopesLength} characters in total`,
    ),
  /** Scopes for the operator's own services. */
  ownScopes: z.array(ownScopeSchema).max(maxOwnScopes).optional(),
  /**
   * The cell in which the key is valid, or a value that stands for a cell. Gateways without cells ignore this field.
   */
  cell: z.string().min(1).max(256).optional(),
  /**
   * Rate limit for this key alone. Without such a limit, requests with the key are charged to the limit of its
   * principal.
   */
  rate: rateSchema.optional(),
  expires: expiry.optional(),
});
export type ApiKeyEntry = z.output<typeof apiKeyEntrySchema>;

/** The number of keys that fit into the largest file that `WatchedFiles` reads. */
export const apiKeyFileSchema = z.strictObject({ keys: z.array(apiKeyEntrySchema).max(4_000) });

/** Returns a new key, which is shown only once, with the id and hash to store. */
export function makeApiKey(random: Random): { readonly key: string; readonly id: string; readonly sha256: string } {
  const id = Buffer.from(random.bytes(idBytes)).toString('hex');
  const key = `${apiKeyPrefix}${id}_${toBase64Url(random.bytes(secretBytes))}`;
  return { key, id, sha256: apiKeyHash(key).toString('hex') };
}

/**
 * Returns the SHA-256 of a key, 32 bytes. A slow, salted hash is not needed: such a hash protects passwords that can be
 * guessed, but a key has 256 random bits. A fast hash matters, because every request computes the hash.
 */
export function apiKeyHash(key: string): Buffer {
  return createHash('sha256').update(key).digest();
}

/** Returns the id in a key; undefined if `key` is malformed. */
export function apiKeyIdOf(key: string): string | undefined {
  return pattern.exec(key)?.[1];
}
