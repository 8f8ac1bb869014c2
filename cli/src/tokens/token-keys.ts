import { readFile } from 'node:fs/promises';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { toBase64Url } from '@grapevine/shared/encoding/base64url.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { calculateJwkThumbprint, exportJWK, generateKeyPair, type JWK } from 'jose';
import { z } from 'zod';
import { CommandError } from '../command-error.ts';

/**
 * Signature algorithms of tokens. With EdDSA, the gateway can check tokens but not sign them. HS256 is for clients that
 * support nothing else.
 */
export const tokenAlgorithms = ['EdDSA', 'HS256'] as const;
export type TokenAlgorithm = (typeof tokenAlgorithms)[number];

export interface TokenKey {
  readonly kid: string;
  readonly key: JWK;
}

const keySchema = z.looseObject({ alg: z.enum(tokenAlgorithms), kid: z.string().min(1), kty: z.string() });
const keySetSchema = z.object({ keys: z.array(keySchema) });

/**
 * Creates both signing keys in `dir`. `token-key.json` contains the private key of the EdDSA pair (RFC 8037), which
 * only the command line reads. `jwks.json` (RFC 7517) contains the keys with which the gateway checks tokens.
 */
export async function makeTokenKeys(dir: string, random: Random): Promise<void> {
  const pair = await generateKeyPair('EdDSA', { crv: 'Ed25519', extractable: true });
  const privateKey = await withKeyId(await exportJWK(pair.privateKey), 'EdDSA');
  const publicKey = await withKeyId(await exportJWK(pair.publicKey), 'EdDSA');
  const sharedKey = await withKeyId({ kty: 'oct', k: toBase64Url(random.bytes(32)) }, 'HS256');
  await writePrivateFile(`${dir}/token-key.json`, `${JSON.stringify(privateKey, undefined, 2)}\n`);
  // Written last: if the set-up is interrupted before this file exists, the next start repeats it.
  await writePrivateFile(`${dir}/jwks.json`, `${JSON.stringify({ keys: [publicKey, sharedKey] }, undefined, 2)}\n`);
}

/** Returns the key in `dir` that signs tokens with `algorithm`. */
export async function readTokenKey(dir: string, algorithm: TokenAlgorithm): Promise<TokenKey> {
  if (algorithm === 'EdDSA') return tokenKeyOf(await readJson(keySchema, `${dir}/token-key.json`));
  const { keys } = await readJson(keySetSchema, `${dir}/jwks.json`);
  const key = keys.find(({ alg }) => alg === 'HS256');
  if (key === undefined) throw new CommandError(`${dir}/jwks.json has no HS256 key; use --alg EdDSA.`);
  return tokenKeyOf(key);
}

function tokenKeyOf(key: z.infer<typeof keySchema>): TokenKey {
  return { kid: key.kid, key };
}

/** Returns the key with its algorithm, which the gateway then requires, and its thumbprint (RFC 7638) as `kid`. */
async function withKeyId(key: JWK, alg: TokenAlgorithm): Promise<JWK> {
  return { ...key, alg, use: 'sig', kid: await calculateJwkThumbprint(key) };
}

async function readJson<T>(schema: z.ZodType<T>, path: string): Promise<T> {
  try {
    return parseInput(schema, JSON.parse(decodeText(await readFile(path))), 'content');
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new CommandError(
      `cannot read the signing key ${path} (${reason}); create keys with \`grapevine up\`, or select their directory with --data-dir, such as that of \`grapevine init\`.`,
      1,
      { cause: error },
    );
  }
}
