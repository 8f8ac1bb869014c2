import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { HeadSigner } from '@grapevine/shared/log/head.ts';
import { signerFromKey } from '../network/crypto/ed25519.ts';
import { keyFileBytes, keyIn } from '../store/data-directory/origin-key.ts';
import { unusable } from '../store/disk/disk-trouble.ts';

/**
 * Returns the signer of an origin if its key is in any file of the data directory: the current key file, a retired key
 * file, or a file that an operator has renamed. Throws `DATA_DIR_UNUSABLE` if the key could only be in a file that
 * cannot be read.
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
  if (file?.isFile() !== true || file.size !== keyFileBytes) return undefined;
  const key = keyIn(readFileSync(path, 'utf8'));
  return key && signerFromKey(key);
}
