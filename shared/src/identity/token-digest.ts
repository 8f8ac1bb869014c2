import { hash } from 'node:crypto';

/**
 * Returns the id under which a whole token is revoked, whether or not it has a `jti`. The id leaves out the signature,
 * because the holder of a token can derive other valid spellings of the signature.
 */
export function tokenDigest(token: string): string {
  return `sha256-${hash('sha256', token.slice(0, token.lastIndexOf('.')), 'base64url')}`;
}
