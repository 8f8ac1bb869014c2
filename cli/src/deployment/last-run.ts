import { hash } from 'node:crypto';
import { stat } from 'node:fs/promises';
import { z } from 'zod';
import { CommandError } from '../command-error.ts';
import { readIfExists } from '../files/read-if-exists.ts';

const hostSchema = z.object({
  /** The addresses that the run gave to the lists in `grapevine.yaml`. */
  addresses: z.array(z.string()),
  /** Hashes of the secrets that the run copied, by their names at the host. */
  copies: z.record(z.string(), z.string()),
  /** The last value of `--balancer`, which renewed certificates and new gateways need too. */
  balancer: z.array(z.string()).default([]),
});
const lastRunSchema = z.record(z.string(), hostSchema);

/** What `init` last wrote for each host. Everything else is the operator's. Earlier releases kept no such record. */
export type LastRun = z.output<typeof lastRunSchema>;

export async function readLastRun(path: string): Promise<LastRun> {
  const text = (await readIfExists(path)) ?? '{}';
  try {
    return lastRunSchema.parse(JSON.parse(text));
  } catch (cause) {
    throw new CommandError(`${path} is corrupted. Delete it, and run the command again.`, 1, { cause });
  }
}

/**
 * Throws if writing `text`, the content of `original`, to `copy` would discard a change. Without `lastHash`, the newer
 * of the two files is treated as the changed file.
 */
export async function requireUnedited(copy: string, original: string, text: string, lastHash?: string): Promise<void> {
  const found = await readIfExists(copy);
  if (found === undefined || found === text || hash('sha256', found) === lastHash) return;
  if (lastHash === undefined && (await stat(copy)).mtimeMs <= (await stat(original)).mtimeMs) return;
  throw new CommandError(
    `${copy} was edited, but it is a copy of ${original}. Make your change there, delete the copy, and run the command again.`,
  );
}
