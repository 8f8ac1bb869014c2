import { generateKeyPairSync, sign } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface Callers {
  readonly tokens: readonly string[];
  /** The public key for their tokens, in the two forms that the proxies read. */
  readonly jwksFile: string;
  readonly pemFile: string;
}

/** Returns callers with RS256 tokens, as an identity provider issues them. */
export function createCallers(count: number, directory: string): Callers {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = { alg: 'RS256', kid: 'bench' };
  const [jwksFile, pemFile] = [join(directory, 'jwks.json'), join(directory, 'public.pem')];
  writeFileSync(jwksFile, JSON.stringify({ keys: [{ ...publicKey.export({ format: 'jwk' }), ...key }] }));
  writeFileSync(pemFile, publicKey.export({ format: 'pem', type: 'spki' }));
  const exp = Math.floor(Date.now() / 1_000) + 3_600;
  const tokens = Array.from({ length: count }, (_, i) => {
    const claims = { iss: 'grapevine', aud: 'grapevine', sub: `user-${i}`, scope: 'shop:read', exp };
    const text = [key, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
    return `${text}.${sign('sha256', Buffer.from(text), privateKey).toString('base64url')}`;
  });
  return { tokens, jwksFile, pemFile };
}
