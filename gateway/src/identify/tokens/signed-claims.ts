import { decodeJwt, decodeProtectedHeader, errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import { normalClaim } from '../normal-claim.ts';
import { unmetClaim } from '../required-claims.ts';
import { invalidToken } from './invalid-token.ts';
import type { Issuer } from './issuers.ts';
import { type PinnedKey, pinnedName } from './key-set.ts';
import type { TokenKeys } from './token-keys.ts';

/** The longest key id that a key set can have. */
const maxKeyIdLength = 128;
/**
 * The most keys that are tried for a token without `kid`. Anyone can invent such a token, and each key costs one
 * signature check. A rotation needs two or three keys.
 */
const maxKeysToTry = 4;

/**
 * Header members with which a token supplies its own key, or says where to fetch a key. Trusting these members would
 * let anyone sign tokens (RFC 8725 section 3.10).
 */
const keyMembers = ['jwk', 'jku', 'x5c', 'x5u'];

const malformed = 'it is not a well-formed signed JWT';

/**
 * Returns the `iss` that a token claims. The value is not verified, and only chooses the keys that must verify the
 * token.
 */
export function claimedIssuer(token: string): string | undefined {
  const { iss } = decoded(decodeJwt, token);
  return typeof iss === 'string' ? normalClaim(iss) : undefined;
}

/**
 * Returns the claims of a token of `issuer`. Checks the signature, with one of `keys` and that key's own algorithm,
 * then the times, issuer, audience and required claims. Throws `UNAUTHENTICATED` saying what is wrong.
 */
export async function signedClaims(
  token: string,
  issuer: Issuer,
  keys: TokenKeys,
  options: JWTVerifyOptions,
): Promise<JWTPayload> {
  // The issuer is checked first, because a token of another issuer would otherwise only get the error that its key is
  // unknown.
  if (claimedIssuer(token) !== issuer.issuer) throw invalidToken(unexpected('iss'));
  const claims = await verifySignature(token, issuer, keys, options);
  if (claims === undefined) throw invalidToken('its signature is invalid');
  // A token that names other audiences is never meant for this gateway (RFC 7519 section 4.1.3).
  const isForUs =
    claims.aud === undefined ? issuer.requireAudience === false : isNamed(issuer.audience, [claims.aud].flat());
  if (!isForUs) throw invalidToken(unexpected('aud'));
  const unmet = unmetClaim(claims, issuer.claims.require);
  if (unmet !== undefined) throw invalidToken(unexpected(unmet));
  return claims;
}

/** Returns undefined if the signature is invalid. */
async function verifySignature(
  token: string,
  issuer: Issuer,
  keys: TokenKeys,
  options: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  const header = decoded(decodeProtectedHeader, token);
  const { kid, alg } = header;
  const keyMember = keyMembers.find((member) => member in header);
  if (keyMember !== undefined)
    throw invalidToken(`its header has the member ${keyMember}; only configured keys are used`);
  if (typeof alg !== 'string') throw invalidToken(malformed);
  // A key verifies only tokens of its pinned algorithm: an HS256 token "signed" with the bytes of a public key must not
  // be verified (RFC 8725 section 2.1).
  const fits = ({ algorithm }: PinnedKey): boolean => algorithm === pinnedName(alg);
  if (kid === undefined && issuer.requireKeyId === false) return verifyWithoutKeyId(token, keys, fits, options);
  const key = typeof kid === 'string' && kid.length <= maxKeyIdLength ? await keys.find(kid) : undefined;
  if (key === undefined) throw invalidToken('its key id is unknown');
  if (!fits(key)) throw invalidToken('its alg differs from that of its key');
  return verifyWithAny(token, [key], options);
}

/**
 * Tries the known keys, and looks for new keys if no known key verifies the token. Without `kid`, only a failed check
 * shows that the issuer may have a new key.
 */
async function verifyWithoutKeyId(
  token: string,
  keys: TokenKeys,
  fits: (key: PinnedKey) => boolean,
  options: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  const known = keys.all().filter(fits);
  const claims = known.length <= maxKeysToTry ? await verifyWithAny(token, known, options) : undefined;
  if (claims !== undefined) return claims;
  await keys.lookForNew?.();
  const fitting = keys.all().filter(fits);
  if (fitting.length === 0 || fitting.length > maxKeysToTry)
    throw invalidToken(`it has no key id, and ${fitting.length} keys have its alg; expected 1 to ${maxKeysToTry}`);
  const added = fitting.filter((key) => !known.includes(key));
  return verifyWithAny(token, added, options);
}

async function verifyWithAny(
  token: string,
  keys: readonly PinnedKey[],
  options: JWTVerifyOptions,
): Promise<JWTPayload | undefined> {
  for (const { key } of keys) {
    try {
      return (await jwtVerify(token, key, options)).payload;
    } catch (error) {
      if (error instanceof errors.JWSSignatureVerificationFailed) continue;
      throw error instanceof errors.JOSEError ? invalidToken(reasonOf(error)) : error;
    }
  }
  return undefined;
}

function decoded<Part>(decode: (token: string) => Part, token: string): Part {
  try {
    return decode(token);
  } catch {
    throw invalidToken(malformed);
  }
}

/** What a caller may learn about a failed check: enough to correct an honest mistake. */
function reasonOf(error: errors.JOSEError): string {
  if (error instanceof errors.JWTExpired) return 'it has expired';
  if (error instanceof errors.JWTClaimValidationFailed) return unexpected(error.claim);
  return malformed;
}

function unexpected(claim: string): string {
  return `its claim ${claim} is missing or has an unexpected value`;
}

/**
 * Whether `found` contains one of the audiences in `expected`, which are in NFC. jose's own check compares code units,
 * without normalizing them.
 */
function isNamed(expected: Issuer['audience'], found: readonly unknown[]): boolean {
  return found.some((one) => typeof one === 'string' && [expected].flat().includes(normalClaim(one)));
}
