import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { AcmeConfig } from '@grapevine/shared/config/gateway/edge-tls-schema.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import { decodePem, newPrivateKey } from '@grapevine/shared/http/pem.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { calculateJwkThumbprint } from 'jose';
import type { Logger } from 'pino';

/** RS256 allows no shorter keys (RFC 7518 section 3.3). */
const minRsaBits = 2_048;

/** What identifies the gateway to its authority. */
export interface Account extends Pick<AcmeConfig, 'directory' | 'email'> {
  /** PKCS #8, as PEM. */
  readonly privateKey: string;
  /** Identifies the account's key (RFC 7638). */
  readonly thumbprint: string;
  /** Says why the private key cannot order certificates. Stored certificates are served nevertheless. */
  readonly keyProblem: string | undefined;
  readonly external: { readonly keyId: string; readonly key: Uint8Array } | undefined;
}

export function accountKeyFileOf({ accountKeyFile, folder }: AcmeConfig): string {
  return accountKeyFile ?? join(folder, 'account.key');
}

/**
 * Reads the keys of the account. Creates a key if the configuration names no key, and the directory has no key either.
 */
export async function openAccount(config: AcmeConfig): Promise<Account> {
  const { directory, email, accountKeyFile, externalAccount: external } = config;
  const path = accountKeyFileOf(config);
  if (accountKeyFile === undefined && !existsSync(path)) await writePrivateFile(path, newPrivateKey());
  const key = createPrivateKey(decodePem(await readFile(path)));
  return {
    directory,
    email,
    privateKey: String(key.export({ type: 'pkcs8', format: 'pem' })),
    thumbprint: await calculateJwkThumbprint(createPublicKey(key)),
    keyProblem: problemOfKey(key, path),
    external: external && { keyId: external.keyId, key: await readExternalKey(external.keyFile) },
  };
}

/** Lets `status` check and compare the account key. A new key applies only after a start, so nothing is logged. */
export function watchAccountKey(path: string, logger: Logger): Promise<Stoppable> {
  const parse = ([text = '']: readonly string[]) => createPrivateKey(text);
  const silent = logger.child({}, { level: 'silent' });
  return WatchedFiles.open({ what: 'account key', paths: [path], parse, decode: decodePem, logger: silent });
}

/**
 * Certificates get keys of the same kind as the account's key, and the library can request certificates for only two
 * kinds.
 */
function problemOfKey(key: KeyObject, path: string): string | undefined {
  const { namedCurve, modulusLength = 0 } = key.asymmetricKeyDetails ?? {};
  if (namedCurve === 'prime256v1' || (key.asymmetricKeyType === 'rsa' && modulusLength >= minRsaBits)) return undefined;
  const found = `${namedCurve ?? key.asymmetricKeyType}${modulusLength > 0 ? ` with ${modulusLength} bits` : ''}`;
  return `expected a P-256 key or an RSA key with at least ${minRsaBits} bits in ${path}, but found ${found}`;
}

async function readExternalKey(path: string): Promise<Uint8Array> {
  const text = decodeText(await readFile(path)).trim();
  if (!/^[\w+/-]{2,}=*$/.test(text)) throw new Error(`expected only a key in base64url in ${path}`);
  return Buffer.from(text, 'base64url');
}
