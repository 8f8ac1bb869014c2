import { readdir } from 'node:fs/promises';
import { CommandError } from '../command-error.ts';
import { type Context, type HostProcess, isAlive } from '../context.ts';
import { lockDataDir } from '../supervisor/instance-lock.ts';
import { nodeNumbers } from '../supervisor/plan.ts';
import { remainingProcesses } from '../supervisor/run-record.ts';
import { readClusterFile } from './cluster-file.ts';

/**
 * Returns the node directories of a local cluster. A directory without node directories is returned itself, as the data
 * directory of one node. Throws `CommandError` if the cluster runs; `work` names what needs the cluster stopped, such
 * as `the check`.
 */
export async function stoppedNodeDirectories(dataDir: string, { host }: Context, work: string): Promise<string[]> {
  if (await isRunning(dataDir, host)) {
    throw new CommandError(
      `a cluster runs from ${dataDir}; stop it first, since running nodes change their data during ${work}.`,
    );
  }
  const names = await readdir(dataDir).catch((error: NodeJS.ErrnoException) => {
    throw new CommandError(`cannot read ${dataDir} (${error.code}); name the data directory of a node or a cluster.`);
  });
  const nodes = names.flatMap((name) => nodeNumbers([name]).map((number) => ({ name, number })));
  if (nodes.length === 0) return [dataDir];
  return nodes.sort((a, b) => a.number - b.number).map(({ name }) => `${dataDir}/${name}`);
}

async function isRunning(dataDir: string, host: HostProcess): Promise<boolean> {
  const exists = (pid: number): boolean => isAlive(host, pid);
  if (remainingProcesses(dataDir).some(exists)) return true;
  const { processes = [] } = (await readClusterFile(dataDir)) ?? {};
  if (!processes.some(({ pid }) => exists(pid))) return false;
  // After a reboot or in a new container, other processes have these ids. The lock also compares start times.
  const unlock = await lockDataDir(dataDir, { pid: host.pid, isAlive: exists }).catch(() => undefined);
  await unlock?.();
  return unlock === undefined;
}
