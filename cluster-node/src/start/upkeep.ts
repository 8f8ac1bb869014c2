import type { Task } from '../background/scheduler.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import type { OpenQueues } from '../queues/driver/open-queues.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { LogCloser } from '../replication/log-closer.ts';
import { observeArchive } from '../storage/archive/archive-metrics.ts';
import { Archiver } from '../storage/archive/archiving/archiver.ts';
import type { Comparison } from '../storage/lifecycle/comparison/comparison.ts';
import type { Members } from '../storage/lifecycle/members/members.ts';
import type { Pruning } from '../storage/lifecycle/pruning/pruning.ts';
import { forgettingSpentKeys } from '../storage/lifecycle/retention/ended-spent-keys.ts';
import { Eraser } from '../storage/lifecycle/retention/eraser.ts';
import { Packer } from '../storage/lifecycle/retention/packer.ts';
import { Retention } from '../storage/lifecycle/retention/retention.ts';
import { observeRetention } from '../storage/lifecycle/retention/retention-metrics.ts';
import { RetentionRules } from '../storage/lifecycle/retention/rules.ts';
import { noWork } from '../storage/lifecycle/retention/unfinished-work.ts';
import { versionEraser } from '../storage/lifecycle/retention/version-eraser.ts';
import type { DataDamage } from '../storage/store/damage.ts';
import { askingToVouch, fillingHoles, removingLeftovers } from './create-comparison.ts';
import { askingMembers } from './create-members.ts';
import { pruningEntries } from './create-pruning.ts';
import { measuringRoom } from './create-reserve.ts';
import { createSweepers } from './create-sweepers.ts';
import { measuringUsage } from './measure-usage.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** The parts of a node that its background work uses. */
export interface Kept {
  readonly data: NodeData;
  readonly node: ClusterNode;
  readonly queues: OpenQueues | undefined;
  readonly members: Members;
  readonly comparison: Comparison;
  readonly pruning: Pruning;
}

/** Returns all that a node does in the background, apart from gossip and the delivery of jobs. */
export function upkeepOf(startup: Startup, kept: Kept): Task[] {
  const { config, logger } = startup;
  const { data, node, members, comparison, pruning } = kept;
  const { store } = data;
  const { closedLogs } = store.log;
  return [
    measuringRoom(data.reserve),
    measuringUsage(startup, data, node),
    askingMembers(members, node),

    node.integrity.scrubber,
    node.integrity.forks,
    removingLeftovers(comparison, node),
    fillingHoles(comparison, node),
    // In insecure mode, no member can be asked, so every round would read the same holes in vain.
    ...(config.node.gossip.insecure ? [] : [askingToVouch(comparison, node)]),

    new Eraser({ ...erasing(kept), erasures: store.erasures, wipe: store.wipe }),
    versionEraser(node, store.erasedVersions),
    ...expiringMessages(startup, kept),
    ...expiringRecords(startup, kept),
    forgettingSpentKeys(store.log, members.clock),
    ...archiving(startup, kept),
    pruningEntries(pruning),
    new Packer({ store: store.log, pack: store.pack }),
    new LogCloser({ replica: node.replica, closedLogs, append: (records) => node.append(records), logger }),
  ];
}

/** What all tasks need that destroy data. Their clock is never ahead of those of most members. */
function erasing({ data, node, members }: Kept) {
  const onDamage = (damage: DataDamage): void => node.suspect(damage);
  return { store: data.store.log, hash: nodeTreeHash, clock: members.clock, onDamage };
}

function expiringMessages({ config, metrics }: Startup, kept: Kept): Task[] {
  const { node, queues, comparison } = kept;
  const rules = new RetentionRules(config.node.retention);
  const retention = new Retention({
    ...erasing(kept),
    rules,
    work: queues?.checkedWork,
    // A comparison needs the node to catch up first, for which only these rules may be able to make room.
    mayHaveLeftovers: (reader) => node.driver.stalledMs === undefined && comparison.mayHaveLeftovers(reader),
  });
  observeRetention(metrics, retention);
  return rules.all.length > 0 ? [retention] : [];
}

function expiringRecords({ config }: Startup, kept: Kept): Task[] {
  const { retention, pruneAfterSeconds } = config.node;
  const { queues, pruning } = kept;
  const grace = pruneAfterSeconds === undefined ? undefined : { ms: pruneAfterSeconds * 1_000, history: pruning };
  // The voters need not be asked: this node knows all groups that were waiting for a message of the common history.
  const work = queues?.work;
  return createSweepers({ ...erasing(kept), grace, work }, new RetentionRules(retention), queues?.records);
}

function archiving({ config, logger, metrics }: Startup, kept: Kept): Task[] {
  const { data, node, queues, members } = kept;
  if (data.archived === undefined) return [];
  const { archive, reader, broken } = data.archived;
  const isReadOnly = config.archive.servers.length > 0 && config.archive.s3 !== undefined;
  if (isReadOnly) logger.warn('the archive is read-only until its move to S3 ends with the removal of archive.servers');
  const archiver = new Archiver({
    ...erasing(kept),
    logger,
    archive,
    broken,
    copies: node.integrity.copies,
    erasedEverywhere: (origin, seqs) => members.erasedEverywhere(origin, seqs),
    overtakenFrom: (origin) => node.replica.overtaken.get(origin)?.firstSeq,
    usedBytes: () => data.store.database.usedBytes,
    ownOrigin: node.origin,
    options: config.archive,
    isReadOnly,
    work: queues?.work ?? noWork,
    onErased: () => reader.clear(),
  });
  observeArchive(metrics, archiver, reader, broken);
  return archiver.tasks();
}
