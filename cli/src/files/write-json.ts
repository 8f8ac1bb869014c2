import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { CommandError } from '../command-error.ts';

/** Writes a file that only its owner can read, and creates its directory. Throws `CommandError`. */
export async function writeJson(path: string, value: unknown): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true });
    await writePrivateFile(path, `${JSON.stringify(value, undefined, 2)}\n`);
  } catch (error) {
    throw new CommandError(`cannot write ${path}: ${(error as Error).message}.`);
  }
}
