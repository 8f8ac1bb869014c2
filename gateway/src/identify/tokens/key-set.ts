import { describeIssues } from '@grapevine/shared/contracts/input/parse.ts';
import { issueMessage } from '@grapevine/shared/contracts/input/zod-messages.ts';
import { type CryptoKey, importJWK } from 'jose';
import { z } from 'zod';
import { readCredentials, unusableCredentials } from '../credential-file.ts';

const what = 'token keys';
/** Key ids are looked up for every new token. The ids of Grapevine's own keys are never longer than this. */
const keyId = z.string().min(1).max(128);
const use = z.literal('sig').default('sig');
/** A coordinate or a public key. The longest, of P-521, has 88 characters. */
const coordinate = z.string().max(88);
/**
 * RSA keys shorter than 2,048 bits can be broken (RFC 7518 section 3.3). Above 8,192 bits each check takes a
 * millisecond.
 */
const modulus = z.string().refine((text) => bitsOf(text) >= 2_048 && bitsOf(text) <= 8_192, {
  error: 'expected 2048 to 8192 bits as base64url',
});
/** With exponent 1 anyone can sign, and an even exponent is never valid. Issuers use 65537 (AQAB), and some use 3. */
const exponent = z
  .string()
  .max(16)
  .refine((text) => bitsOf(text) > 1 && ((Buffer.from(text, 'base64url').at(-1) ?? 0) & 1) === 1, {
    error: 'expected an odd exponent of at least 3 as base64url',
  });
/** What a key may be used for, if the key says so (RFC 7517 section 4.3). */
const operations = z
  .array(z.string())
  .refine((names) => names.includes('verify'), { error: 'expected "verify" among them: the key is for something else' })
  .optional();
/** An HMAC key shorter than the hash is easier to guess than the hash (RFC 7518 section 3.2). */
const secret = (bytes: number): z.ZodString =>
  z
    .string()
    .regex(
      new RegExp(`^[A-Za-z0-9_-]{${Math.ceil((bytes * 4) / 3)},}$`),
      `expected at least ${bytes} bytes as base64url`,
    );

const rsa = { kty: z.literal('RSA'), kid: keyId, n: modulus, e: exponent, use, key_ops: operations };
const okp = { kty: z.literal('OKP'), kid: keyId, crv: z.literal('Ed25519'), x: coordinate, use, key_ops: operations };
const ec = { kty: z.literal('EC'), kid: keyId, x: coordinate, y: coordinate, use, key_ops: operations };
const oct = { kty: z.literal('oct'), kid: keyId, use, key_ops: operations };

/** Public keys of all types, each with its algorithms (RFC 7518 section 3.1, RFC 8037). */
const publicKeys = [
  z.strictObject({ alg: z.enum(['EdDSA', 'Ed25519']), ...okp }),
  z.strictObject({ alg: z.literal('ES256'), crv: z.literal('P-256'), ...ec }),
  z.strictObject({ alg: z.literal('ES384'), crv: z.literal('P-384'), ...ec }),
  z.strictObject({ alg: z.literal('ES512'), crv: z.literal('P-521'), ...ec }),
  z.strictObject({ alg: z.enum(['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512']), ...rsa }),
] as const;

/** Strict, so that a private key (member `d`) is rejected: this file needs only public keys. */
const jwkSchema = z.discriminatedUnion('alg', [
  ...publicKeys,
  z.strictObject({ alg: z.literal('HS256'), k: secret(32), ...oct }),
  z.strictObject({ alg: z.literal('HS384'), k: secret(48), ...oct }),
  z.strictObject({ alg: z.literal('HS512'), k: secret(64), ...oct }),
]);
const publicJwkSchema = z.discriminatedUnion('alg', [...publicKeys]);
type Jwk = z.output<typeof jwkSchema>;

/** Longest list of reasons shown when a set has no usable key, in characters. */
const maxReason = 500;
/** More keys than this are a mistake: rotation needs two of each type. */
const maxKeys = 64;

const keySetSchema = z.looseObject({ keys: z.array(jwkSchema).min(1).max(maxKeys) });
const foreignKeySetSchema = z.looseObject({ keys: z.array(z.looseObject({})).min(1).max(maxKeys) });

export type TokenAlgorithm = Exclude<Jwk['alg'], 'Ed25519'>;

/**
 * Returns one name for each algorithm: `Ed25519` (RFC 9864) equals `EdDSA` with the only curve that is accepted here.
 */
export function pinnedName(algorithm: string): string {
  return algorithm === 'Ed25519' ? 'EdDSA' : algorithm;
}

/** A key with the only algorithm that it may be used with. */
export interface PinnedKey {
  readonly algorithm: TokenAlgorithm;
  readonly key: CryptoKey | Uint8Array;
}

/** Key id → key. */
export type KeySet = ReadonlyMap<string, PinnedKey>;

/**
 * Parses the JWK set of the gateway's key file (RFC 7517), in which every key has a `kid` and an `alg`. The algorithm
 * is pinned to the key, so that a token cannot choose how it is checked (RFC 8725 section 3.1). Throws `CONFIG_INVALID`
 * naming `source` and what is wrong.
 */
export async function parseKeySet(text: string, source: string): Promise<KeySet> {
  const keys = new Map<string, PinnedKey>();
  for (const jwk of readCredentials(keySetSchema, text, what, source).keys) {
    if (keys.has(jwk.kid)) throw unusableCredentials(what, source, `two keys have the id ${jwk.kid}`);
    const key = await pinned(jwk);
    if (typeof key === 'string') throw unusableCredentials(what, source, `key ${jwk.kid}: ${key}`);
    keys.set(jwk.kid, key);
  }
  return keys;
}

/**
 * Parses a JWK set that another party publishes. As RFC 7517 section 5 requires, this function skips keys that the
 * gateway cannot use: other types, encryption keys, keys without an id, and shared secrets, which are never published.
 * `onLeftOut` gets the reason for each skipped key. A key without `alg` is pinned to the default algorithm of its type.
 * Throws `CONFIG_INVALID` if no usable key remains. Unless `requireKeyId` is true, a key without an id gets its
 * position as its id.
 */
export async function parseForeignKeySet(
  text: string,
  source: string,
  onLeftOut: (reason: string) => void = () => {},
  requireKeyId = true,
): Promise<KeySet> {
  const keys = new Map<string, PinnedKey>();
  const reasons: string[] = [];
  for (const [index, foreign] of readCredentials(foreignKeySetSchema, text, what, source).keys.entries()) {
    const jwk = requireKeyId ? foreign : { kid: `keys.${index}`, ...foreign };
    const parsed = publicJwkSchema.safeParse(relevantMembers(jwk), { error: issueMessage });
    if (!parsed.success) reasons.push(`keys.${index}: ${describeIssues(parsed.error.issues)}`);
    if (!parsed.success || keys.has(parsed.data.kid)) continue;
    const key = await pinned(parsed.data);
    if (typeof key === 'string') reasons.push(`keys.${index}: ${key}`);
    else keys.set(parsed.data.kid, key);
  }
  for (const reason of reasons) onLeftOut(reason);
  if (keys.size > 0) return keys;
  const reason = `it has no public key for signatures with a kid (${reasons.join('; ').slice(0, maxReason)})`;
  throw unusableCredentials(what, source, reason);
}

/** Returns the members of a key that the gateway uses, without certificates and hints. */
function relevantMembers({ alg, kty, kid, use, key_ops, crv, x, y, n, e }: Readonly<Record<string, unknown>>): unknown {
  const members = { alg: alg ?? defaultAlgorithm(kty, crv), kty, kid, use, key_ops, crv, x, y, n, e };
  return Object.fromEntries(Object.entries(members).filter(([, value]) => value !== undefined));
}

const curveAlgorithms = new Map<unknown, TokenAlgorithm>([
  ['P-256', 'ES256'],
  ['P-384', 'ES384'],
  ['P-521', 'ES512'],
]);

/** RS256 is the default of OpenID Connect Core section 2. Each curve has only one algorithm. */
function defaultAlgorithm(kty: unknown, crv: unknown): TokenAlgorithm | undefined {
  if (kty === 'RSA') return 'RS256';
  if (kty === 'OKP') return 'EdDSA';
  return curveAlgorithms.get(crv);
}

/** Returns the key, or why it cannot be imported. */
async function pinned({ key_ops: _operations, ...jwk }: Jwk): Promise<PinnedKey | string> {
  try {
    return { algorithm: pinnedName(jwk.alg) as TokenAlgorithm, key: await importJWK(jwk, jwk.alg) };
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Significant bits of a base64url number (RFC 7518 section 2); 0 for other text. */
function bitsOf(text: string): number {
  if (!/^[A-Za-z0-9_-]+$/.test(text)) return 0;
  const bytes = Buffer.from(text, 'base64url');
  const first = bytes.findIndex((byte) => byte !== 0);
  return first === -1 ? 0 : (bytes.length - first) * 8 - (Math.clz32(bytes[first] ?? 0) - 24);
}
