import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { DataDirectory } from './data-directory.ts';

const fileName = 'origin.key';
/** Any bytes of this length are a secret of Ed25519 (RFC 8032). */
const secretBytes = 32;
/** The secret in hex, followed by a line end. */
export const keyFileBytes = 2 * secretBytes + 1;

/**
 * Reads the secret of this node's origin, 32 bytes, from `origin.key` in the data directory. Creates the file at the
 * first start. The caller must hold the directory's lock. Throws `DATA_DIR_UNUSABLE` if the file cannot be read or
 * written, and `DATA_DAMAGED` if its content is invalid: a new key would silently turn this node into another node.
 */
export function readOrCreateOriginKey(directory: DataDirectory, random: Random): Uint8Array {
  const content = directory.read(fileName);
  if (content === undefined) {
    const secret = random.bytes(secretBytes);
    directory.create(fileName, `${toHex(secret)}\n`);
    return secret;
  }
  const secret = keyIn(content);
  if (secret !== undefined) return secret;
  const path = directory.pathOf(fileName);
  throw new GrapevineError('DATA_DAMAGED', `${path}: expected 64 hexadecimal digits, found something else.`);
}

/** Returns the secret in the text of a key file, or undefined if it has none. */
export function keyIn(content: string): Uint8Array | undefined {
  return /^[0-9a-f]{64}\n$/.test(content) ? fromHex(content.trimEnd()) : undefined;
}

/**
 * Retires the key of this node's origin by renaming it to `retired-ORIGIN.key`. The next start creates a new key and
 * thereby a new log. Throws `DATA_DIR_UNUSABLE`.
 */
export function retireOriginKey(directory: DataDirectory, origin: string): void {
  directory.rename(fileName, `retired-${origin}.key`);
}

/** Number of retired keys in this data directory. Throws `DATA_DIR_UNUSABLE`. */
export function countRetiredKeys(directory: DataDirectory): number {
  return directory.names().filter((name) => name.startsWith('retired-')).length;
}
