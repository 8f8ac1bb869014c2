import { uptime } from 'node:os';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { ignoreInGit } from '@grapevine/shared/files/ignore-in-git.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { BusyMeter } from '@grapevine/shared/ports/cpu.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import type { Environment } from '@grapevine/shared/registry/resolver-rules.ts';
import type { Logger } from 'pino';
import { openArchive } from '../archive/open-archive.ts';
import { removeUnfinishedRebuild } from '../integrity/fsck/rebuild-directory.ts';
import { signLastCommit } from '../migrations/unsigned-commit.ts';
import { AheadVerifier } from '../network/crypto/ahead-verifier.ts';
import { openNodeStore } from '../node/open-node-store.ts';
import { countSuspensions } from '../queues/driver/suspension-clock.ts';
import { finishCompaction } from '../store/compaction/replace-database.ts';
import { diskDirectory } from '../store/data-directory/disk-directory.ts';
import type { LogStore } from '../store/log-store.ts';
import { openMachineNetwork } from './machine-network.ts';
import type { NodePorts } from './node-ports.ts';

/** The clock, disk and network of this machine. Nothing is opened yet. */
export function machinePorts(
  config: Config,
  observers: Pick<NodePorts, 'logger' | 'metrics' | 'tracing'>,
  environment: Environment = {},
): NodePorts {
  const { dataDir, name } = config.node;
  return {
    ...observers,
    clock: systemClock,
    lastingClock: countSuspensions(systemClock, () => uptime() * 1_000),
    random: systemRandom,
    cpu: new BusyMeter(systemClock),
    verifier: new AheadVerifier(),
    directory: diskDirectory(dataDir),
    openStore: (observer, onProgress) => openNodeStore(dataDir, observer, observers.logger, onProgress),
    finishLeftWork: (log) => finishLeftWork(dataDir, log, observers.logger),
    openArchive: () => openArchive(config.archive, name),
    openNetwork: () => openMachineNetwork(config, { ...observers, clock: systemClock }, environment),
  };
}

async function finishLeftWork(dataDir: string, log: LogStore, logger: Logger): Promise<void> {
  const attempt = (failure: string, work: () => void): void => {
    try {
      work();
    } catch (error) {
      // The failure is only logged, because a node has to start even on a full disk.
      logger.warn({ err: error }, failure);
    }
  };
  attempt('cannot remove the copy that an interrupted rebuild has left', () => removeUnfinishedRebuild(dataDir));
  await finishCompaction(dataDir);
  await signLastCommit(log, dataDir, logger);
  attempt('cannot write the .gitignore of the data directory', () =>
    ignoreInGit(dataDir, ['/origin.key', '/retired-*.key']),
  );
}
