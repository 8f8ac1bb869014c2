import { readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { makeFolder } from '@grapevine/shared/files/make-folder.ts';
import type { HeadSigner } from '@grapevine/shared/log/head.ts';
import { generateOriginKey, signerFromKey } from '../../replication/crypto/ed25519.ts';
import { unusable } from '../store/disk/disk-trouble.ts';
import { readIfPresent, syncFolder } from '../store/disk/durable-file.ts';

const fileName = 'origin.key';
/** The secret in hex, followed by a line end. */
const contentPattern = /^[0-9a-f]{64}\n$/;
const contentBytes = 65;

/**
 * Reads the secret of this node's origin, 32 bytes, from `origin.key` in the data folder. Creates it at the first
 * start. The caller must hold the folder's lock. Throws `DATA_DIR_UNUSABLE` if the file cannot be read or written, and
 * `DATA_DAMAGED` if its content is invalid: a new key would silently turn this node into another one.
 */
export function readOrCreateOriginKey(dataDir: string): Uint8Array {
  const path = join(dataDir, fileName);
  const content = readIfPresent(path);
  if (content === undefined) return createKey(dataDir, path);
  if (!contentPattern.test(content)) {
    throw new GrapevineError('DATA_DAMAGED', `${path}: expected 64 hexadecimal digits, found something else.`);
  }
  return fromHex(content.trimEnd());
}

/**
 * Retires the key of this node's origin by renaming it to `retired-ORIGIN.key`. The next start creates a new key and
 * thereby a new log. Throws `DATA_DIR_UNUSABLE`.
 */
export function retireOriginKey(dataDir: string, origin: string): void {
  const path = join(dataDir, fileName);
  try {
    renameSync(path, join(dataDir, `retired-${origin}.key`));
    syncFolder(dataDir);
  } catch (error) {
    throw unusable(path, error);
  }
}

/**
 * Returns the signer of an origin if its key is in any file of the data folder: the current one, a retired one, or one
 * that an operator has renamed. Throws `DATA_DIR_UNUSABLE` if it could only be in a file that cannot be read.
 */
export function findSigner(dataDir: string, origin: string): HeadSigner | undefined {
  let failure: Error | undefined;
  for (const name of readdirSync(dataDir)) {
    const path = join(dataDir, name);
    try {
      const signer = signerIn(path);
      if (signer?.origin === origin) return signer;
    } catch (error) {
      failure ??= unusable(`search ${path} for the key of the origin ${origin}`, error);
    }
  }
  if (failure !== undefined) throw failure;
  return undefined;
}

function signerIn(path: string): HeadSigner | undefined {
  const file = statSync(path, { throwIfNoEntry: false });
  if (file?.isFile() !== true || file.size !== contentBytes) return undefined;
  const content = readFileSync(path, 'utf8');
  return contentPattern.test(content) ? signerFromKey(fromHex(content.trimEnd())) : undefined;
}

/** Number of retired keys in this data folder. Throws `DATA_DIR_UNUSABLE`. */
export function countRetiredKeys(dataDir: string): number {
  try {
    return readdirSync(dataDir).filter((name) => name.startsWith('retired-')).length;
  } catch (error) {
    throw unusable(`read ${dataDir}`, error);
  }
}

/**
 * Creates the file under a temporary name and renames it once it is flushed, so that a crash cannot leave an incomplete
 * key.
 */
function createKey(dataDir: string, path: string): Uint8Array {
  const secret = generateOriginKey();
  const unfinished = `${path}.new`;
  try {
    makeFolder(dataDir);
    rmSync(unfinished, { force: true });
    writeFileSync(unfinished, `${toHex(secret)}\n`, { flag: 'wx', mode: 0o600, flush: true });
    renameSync(unfinished, path);
    syncFolder(dataDir);
  } catch (error) {
    throw unusable(`write ${path}`, error);
  }
  return secret;
}
