import { randomUUID } from 'node:crypto';
import { SignJWT } from 'jose';
import { secretsDir } from '../../../../cli/src/supervisor/plan.ts';
import { readTokenKey } from '../../../../cli/src/tokens/token-keys.ts';
import { errorOf, request } from '../../clients.ts';

/** Signs a token with the key of a local cluster. A claim that is undefined is left out. */
export async function tokenOf(dataDir: string, sub: string, claims: object = {}): Promise<string> {
  const { key, kid } = await readTokenKey(secretsDir(dataDir), 'EdDSA');
  const iat = Math.floor(Date.now() / 1_000);
  const usual = {
    iss: 'grapevine',
    aud: 'grapevine',
    scope: 'messages:read',
    iat,
    exp: iat + 3_600,
    jti: randomUUID(),
  };
  return new SignJWT({ ...usual, sub, ...claims }).setProtectedHeader({ alg: 'EdDSA', kid }).sign(key);
}

/** Returns `accepted`, or the code with which a gateway rejects a token. The path is one whose responses it caches. */
export async function verdictOn(gateway: string, token: string): Promise<string | undefined> {
  const response = await request(`${gateway}/mobile/v1/topics`, { token });
  return response.status === 200 ? 'accepted' : errorOf(response)?.code;
}
