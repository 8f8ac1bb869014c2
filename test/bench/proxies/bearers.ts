/** Bearer tokens of callers, and the key files with which our gateway verifies them. */
import { createHmac, randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Signs tokens with HS256. */
export interface TokenKey {
  readonly kid: string;
  readonly secret: Buffer;
}

/** The key in the files of `keyFiles`. */
export const benchKey: TokenKey = { kid: 'bench', secret: randomBytes(32) };

/** Tokens of `count` principals, valid for an hour. They may read and write all messages. */
export function bearerTokens(count: number, key = benchKey): readonly string[] {
  return Array.from({ length: count }, (_, i) => bearerToken(`caller-${i}`, 'messages:read messages:write', key));
}

/** As in a real application, each user also has topics of their own, so no two have the same scopes. */
export function endUserToken(user: number, topics: readonly string[], key: TokenKey): string {
  const scopes = topics.flatMap((topic) => [`messages:read:${topic}`, `messages:post:${topic}`]);
  return bearerToken(`user-${user}`, [...scopes, `messages:read:users/user-${user}/*`].join(' '), key);
}

export function bearerToken(sub: string, scope: string, { kid, secret }: TokenKey): string {
  const exp = Math.floor(Date.now() / 1_000) + 3_600;
  const claims = { iss: 'grapevine', aud: 'grapevine', sub, exp, scope };
  const text = `${encoded({ alg: 'HS256', kid })}.${encoded(claims)}`;
  return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`;
}

/** Writes the key files and returns the settings that refer to them. */
export function keyFiles(directory: string): Readonly<Record<string, string>> {
  const [jwks, edgeKey] = [join(directory, 'jwks.json'), join(directory, 'edge.key')];
  const key = { kty: 'oct', alg: 'HS256', kid: benchKey.kid, k: benchKey.secret.toString('base64url') };
  writeFileSync(jwks, JSON.stringify({ keys: [key] }));
  writeFileSync(edgeKey, randomBytes(32).toString('hex'));
  return { GRAPEVINE_GATEWAY__AUTH__JWKS_FILE: jwks, GRAPEVINE_SECRETS__EDGE_KEY_FILE: edgeKey };
}

function encoded(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString('base64url');
}
