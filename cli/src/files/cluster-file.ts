import { readFile, rm } from 'node:fs/promises';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { z } from 'zod';

/**
 * `cluster.json`: how to reach the cluster that runs from this data directory. It contains tokens, so only its owner
 * can read it.
 */
const clusterFileSchema = z.object({
  gateway: z.url(),
  admin: z.url(),
  /** With the operator's token in the fragment, which browsers do not send. */
  console: z.url(),
  tokens: z.object({ web: z.string(), mobile: z.string(), operator: z.string() }),
  processes: z.array(
    z.object({
      name: z.string(),
      pid: z.int(),
      http: z.url(),
      /** `host:port` of the gossip socket; nodes only. */
      udp: z.string().optional(),
    }),
  ),
});
export type ClusterFile = z.infer<typeof clusterFileSchema>;
export type ClusterTokens = ClusterFile['tokens'];

function clusterFilePath(dataDir: string): string {
  return `${dataDir}/cluster.json`;
}

/**
 * Returns the file of the cluster that runs from this directory; `undefined` if none runs. Throws `DATA_DIR_UNUSABLE`
 * for an invalid file.
 */
export async function readClusterFile(dataDir: string): Promise<ClusterFile | undefined> {
  const path = clusterFilePath(dataDir);
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw new GrapevineError('DATA_DIR_UNUSABLE', `Cannot read ${path} (${code}).`, { cause: error });
  }
  return parseInput(clusterFileSchema, parseText(text, path), path, 'DATA_DIR_UNUSABLE');
}

function parseText(text: string, path: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new GrapevineError('DATA_DIR_UNUSABLE', `${path} is not valid JSON; remove it and start the cluster again.`, {
      cause,
    });
  }
}

export async function writeClusterFile(dataDir: string, content: ClusterFile): Promise<void> {
  const path = clusterFilePath(dataDir);
  parseInput(clusterFileSchema, content, path, 'DATA_DIR_UNUSABLE');
  await writePrivateFile(path, `${JSON.stringify(content, undefined, 2)}\n`);
}

export async function removeClusterFile(dataDir: string): Promise<void> {
  await rm(clusterFilePath(dataDir), { force: true });
}
