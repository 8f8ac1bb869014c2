import type { ClusterNode } from '../node/cluster-node.ts';
import type { OpenQueues } from '../queues/driver/open-queues.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { LogCloser } from '../replication/log-closer.ts';
import { observeArchive } from '../storage/archive/archive-metrics.ts';
import { Archiver } from '../storage/archive/archiving/archiver.ts';
import type { Members } from '../storage/members/members.ts';
import { Eraser } from '../storage/retention/eraser.ts';
import { Packer } from '../storage/retention/packer.ts';
import { Retention } from '../storage/retention/retention.ts';
import { observeRetention } from '../storage/retention/retention-metrics.ts';
import { RetentionRules } from '../storage/retention/rules.ts';
import { noWork } from '../storage/retention/unfinished-work.ts';
import { VersionEraser } from '../storage/retention/version-eraser.ts';
import type { DataDamage } from '../storage/store/damage.ts';
import type { NodeData } from './open-data.ts';
import { startSweepers } from './start-sweepers.ts';
import { runTask, type Startup } from './startup.ts';

/** Starts the background tasks that check, erase, close, expire, pack and archive stored data. */
export function startUpkeep(
  startup: Startup,
  data: NodeData,
  node: ClusterNode,
  queues: OpenQueues | undefined,
  members: Members,
): void {
  const { config, logger, metrics, opened } = startup;
  const { store } = data;
  const { scrubber, repairs, forks } = node.integrity;
  runTask(startup, scrubber);
  opened.defer(() => repairs.stop());
  runTask(startup, forks);

  const onDamage = (damage: DataDamage): void => node.suspect(damage);
  const common = { store: store.log, hash: nodeTreeHash, clock: members.clock, logger, onDamage };
  runTask(startup, new Eraser({ ...common, erasures: store.erasures, wipe: store.wipe }));
  runTask(startup, new VersionEraser(node, store.erasedVersions, logger));
  startSweepers(startup, data, node, queues, { clock: members.clock, history: node.pruning });
  runTask(startup, new Packer({ ...common, pack: store.pack }));
  const { closedLogs } = store.log;
  runTask(
    startup,
    new LogCloser({ replica: node.replica, closedLogs, append: (records) => node.append(records), logger }),
  );
  const rules = new RetentionRules(config.node.retention);
  const retention = new Retention({
    ...common,
    rules,
    work: queues?.checkedWork,
    // A comparison needs the node to catch up first, for which only these rules may be able to make room.
    mayHaveLeftovers: (reader) =>
      node.driver.stalledMs === undefined && node.comparison?.mayHaveLeftovers(reader) === true,
  });
  runTask(startup, retention);
  observeRetention(metrics, retention);

  if (data.archived === undefined) return;
  const { archive, reader, broken } = data.archived;
  const isReadOnly = config.archive.servers.length > 0 && config.archive.s3 !== undefined;
  if (isReadOnly) logger.warn('the archive is read-only until its move to S3 ends with the removal of archive.servers');
  const archiver = new Archiver({
    ...common,
    archive,
    broken,
    copies: node.integrity.copies,
    erasedEverywhere: (origin, seqs) => members.erasedEverywhere(origin, seqs),
    overtakenFrom: (origin) => node.replica.overtaken.get(origin)?.firstSeq,
    usedBytes: store.usedBytes,
    ownOrigin: node.origin,
    options: config.archive,
    isReadOnly,
    work: queues?.work ?? noWork,
    onErased: () => reader.clear(),
  });
  runTask(startup, archiver);
  // Closed before the archiver stops: calls that wait for the archive would delay the stop.
  opened.defer(() => archive.close());
  observeArchive(metrics, archiver, reader, broken);
}
