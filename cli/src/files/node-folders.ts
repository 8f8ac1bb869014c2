import { readdir } from 'node:fs/promises';
import { CommandError } from '../command-error.ts';
import { type Context, isAlive } from '../context.ts';
import { nodeNumbers } from '../supervisor/plan.ts';
import { readClusterFile } from './cluster-file.ts';

/**
 * Returns the node folders of a local cluster. A folder without any is returned itself, as the data folder of one node.
 * Throws `CommandError` if the cluster runs; `work` names what needs it stopped, such as `the check`.
 */
export async function stoppedNodeFolders(dataDir: string, { host }: Context, work: string): Promise<string[]> {
  const { processes = [] } = (await readClusterFile(dataDir)) ?? {};
  if (processes.some(({ pid }) => isAlive(host, pid))) {
    throw new CommandError(
      `a cluster runs from ${dataDir}; stop it first, since running nodes change their data during ${work}.`,
    );
  }
  const names = await readdir(dataDir).catch((error: NodeJS.ErrnoException) => {
    throw new CommandError(`cannot read ${dataDir} (${error.code}); name the data folder of a node or a cluster.`);
  });
  const numbers = nodeNumbers(names);
  if (numbers.length === 0) return [dataDir];
  return numbers.sort((a, b) => a - b).map((number) => `${dataDir}/node-${number}`);
}
