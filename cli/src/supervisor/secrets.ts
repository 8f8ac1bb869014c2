import { chmod } from 'node:fs/promises';
import { toBase64Url } from '@grapevine/shared/encoding/base64url.ts';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { readIfExists } from '../files/read-if-exists.ts';
import { makeTokenKeys } from '../tokens/token-keys.ts';

/** Length of a shared key in bytes: the key length of the ciphers and MACs that use it. */
const sharedKeyBytes = 32;
export const sharedKeyFiles: readonly string[] = ['cluster.key', 'edge.key'];

/** Lists that are created empty, so that the gateway can watch them from its start. */
const emptyLists = {
  'api-keys.json': { keys: [] },
  'revoked.json': { tokens: [], apiKeys: [], subjects: [] },
};

/**
 * Creates the secrets that a cluster needs in `dir` (mode 700, files 600): `cluster.key`, `edge.key`, the keys that
 * sign tokens, and the lists of API keys and revocations. Existing files are kept, because nodes and tokens that use
 * them would stop working.
 */
export async function makeMissingSecrets(dir: string, random: Random): Promise<void> {
  await makeMissingSharedKeys(dir, random);
  for (const [name, content] of Object.entries(emptyLists)) {
    if (await isMissing(`${dir}/${name}`)) await writePrivateFile(`${dir}/${name}`, `${JSON.stringify(content)}\n`);
  }
  if (await isMissing(`${dir}/jwks.json`)) await makeTokenKeys(dir, random);
}

/** Creates the keys that are separate per cell. */
export async function makeMissingSharedKeys(dir: string, random: Random): Promise<void> {
  makeDirectory(dir);
  await chmod(dir, 0o700);
  for (const name of sharedKeyFiles) {
    if (await isMissing(`${dir}/${name}`)) {
      await writePrivateFile(`${dir}/${name}`, `${toBase64Url(random.bytes(sharedKeyBytes))}\n`);
    }
  }
}

async function isMissing(path: string): Promise<boolean> {
  return (await readIfExists(path)) === undefined;
}
