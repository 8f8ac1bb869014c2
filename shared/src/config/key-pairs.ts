import { readFile } from 'node:fs/promises';
import { decodePem, requireKeyPair } from '../http/pem.ts';
import { namedFiles } from './missing-files.ts';

/** The paths of a certificate and its key, by the name that a report uses for the pair. */
type KeyPairs = Map<string, readonly string[]>;

interface InvalidKeyPair {
  readonly name: string;
  readonly reason: string;
}

/** Returns each `certFile` in `options` with the `keyFile` beside it. */
export function namedKeyPairs(options: unknown): KeyPairs {
  const paths = new Map(namedFiles(options).map(({ option, path }) => [option, path]));
  const pairs: KeyPairs = new Map();
  for (const [option, certFile] of paths) {
    if (!option.endsWith('.certFile')) continue;
    const keyFile = paths.get(option.replace(/certFile$/, 'keyFile'));
    if (keyFile !== undefined) pairs.set(`${certFile} or ${keyFile}`, [certFile, keyFile]);
  }
  return pairs;
}

/** Returns the pairs whose content would stop a start. Skips pairs with a file that cannot be read. */
export async function invalidKeyPairs(pairs: KeyPairs): Promise<InvalidKeyPair[]> {
  const invalid: InvalidKeyPair[] = [];
  for (const [name, paths] of pairs) {
    const [cert, key] = await Promise.all(paths.map((path) => readFile(path).then(decodePem, () => undefined)));
    if (cert === undefined || key === undefined) continue;
    try {
      requireKeyPair(cert, key);
    } catch (error) {
      invalid.push({ name, reason: (error as Error).message });
    }
  }
  return invalid;
}
