/** Files with keys, checked by the rules of the services that read them. */
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseWritten } from '@grapevine/shared/config/parse-written.ts';
import { describeIssues } from '@grapevine/shared/contracts/input/parse.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { maxFileBytes } from '@grapevine/shared/files/watched-files.ts';
import { type ApiKeyEntry, apiKeyFileSchema } from '@grapevine/shared/identity/api-key.ts';
import { revocationFileSchema } from '@grapevine/shared/identity/revocation-file.ts';
import { z } from 'zod';
import { CommandError } from '../command-error.ts';

const lockPauseMs = 25;
/** Ten seconds of pauses. A command holds the lock for one write, so this is enough for hundreds of commands. */
const maxLockAttempts = 400;

/** The files that people edit. The gateway checks the keys in `jwks.json` when it imports them. */
const schemas: Readonly<Record<string, z.ZodType>> = {
  'api-keys.json': apiKeyFileSchema,
  'revoked.json': revocationFileSchema,
  'jwks.json': z.object({ keys: z.array(z.object({ kty: z.string() })).min(1) }),
};

/** Returns the text of a file in a directory of secrets. Throws `CommandError` if it is invalid. */
export async function readKeyFile(path: string): Promise<string> {
  try {
    const text = decodeText(await readFile(path));
    const schema = schemas[basename(path)];
    if (schema !== undefined) parse(schema, text);
    return text;
  } catch (cause) {
    throw new CommandError(`cannot use ${path}: ${(cause as Error).message}.`, 1, { cause });
  }
}

/**
 * Adds an entry to a file of API keys. Throws `CommandError`, and leaves the file as it is, if the gateway could not
 * read the result.
 */
export async function addApiKeyEntry(path: string, entry: ApiKeyEntry): Promise<void> {
  try {
    await using _lock = await lockFile(path);
    const { keys } = parse(apiKeyFileSchema, decodeText(await readFile(path)));
    const text = `${JSON.stringify({ keys: [...keys, entry] }, undefined, 2)}\n`;
    parse(apiKeyFileSchema, text);
    // Keeps the file's owner. Under sudo, the gateway's user could otherwise no longer read the file.
    await writePrivateFile(path, text, await stat(path));
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    const remedy =
      code === 'ENOENT' ? '; `grapevine up` and `grapevine init` create it, --data-dir selects their directory' : '';
    throw new CommandError(`cannot add an API key to ${path} (${message})${remedy}.`, 1, { cause });
  }
}

function parse<Schema extends z.ZodType>(schema: Schema, text: string): z.output<Schema> {
  if (Buffer.byteLength(text) > maxFileBytes) {
    throw new Error(`the gateway reads at most ${maxFileBytes} bytes; remove entries that are not needed`);
  }
  const parsed = parseWritten(schema, JSON.parse(text));
  if (parsed.success) return parsed.data;
  throw new Error(describeIssues(parsed.error.issues));
}

/** Waits until no other command is changing `path`, and keeps other commands waiting until the result is disposed. */
async function lockFile(path: string): Promise<AsyncDisposable> {
  const lock = `${path}.lock`;
  for (let attempt = 0; attempt < maxLockAttempts; attempt++) {
    try {
      await writeFile(lock, '', { flag: 'wx', mode: 0o600 });
      return { [Symbol.asyncDispose]: () => rm(lock, { force: true }) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
    await delay(lockPauseMs);
  }
  throw new Error(`another command is changing it; if none runs, remove ${lock}`);
}
