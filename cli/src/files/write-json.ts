import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CommandError } from '../command-error.ts';
import { writePrivateFile } from './private-file.ts';

/** Writes a file that only its owner can read, and creates its folder. Throws `CommandError`. */
export async function writeJson(path: string, value: unknown): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true });
    await writePrivateFile(path, `${JSON.stringify(value, undefined, 2)}\n`);
  } catch (error) {
    throw new CommandError(`cannot write ${path}: ${(error as Error).message}.`);
  }
}
