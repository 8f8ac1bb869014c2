import { observeArchive } from '../archive/archive-metrics.ts';
import { Archiver } from '../archive/archiving/archiver.ts';
import type { Task } from '../background/scheduler.ts';
import { LogCloser } from '../replication/log-closer.ts';
import { forgettingSpentKeys } from '../retention/ended-spent-keys.ts';
import { Eraser } from '../retention/eraser.ts';
import { lateCopyEraser } from '../retention/late-copy-eraser.ts';
import { Packer } from '../retention/packer.ts';
import { noWork } from '../retention/unfinished-work.ts';
import { versionEraser } from '../retention/version-eraser.ts';
import { askingToVerify, refetchingBodies } from './create-comparison.ts';
import { askingMembers } from './create-members.ts';
import { measuringFreeSpace } from './create-reserve.ts';
import { erasingByRule } from './erasing-by-rule.ts';
import { measuringUsage } from './measure-usage.ts';
import { reportingCatchUp } from './report-catch-up.ts';
import type { Startup } from './startup.ts';
import { erasing, type UpkeepParts } from './upkeep-parts.ts';

/** Returns all that a node does in the background, apart from gossip and the delivery of jobs. */
export function upkeepOf(startup: Startup, parts: UpkeepParts): Task[] {
  const { config, logger, metrics, progress } = startup;
  const { data, node, members } = parts;
  const { comparison } = node;
  const { store } = data;
  const { closedLogs } = store.log;
  return [
    measuringFreeSpace(data.reserve),
    measuringUsage(startup, data, node),
    askingMembers(members, node),
    reportingCatchUp(startup, node),

    node.integrity.scrubber,
    node.integrity.forks,
    refetchingBodies(comparison, node),
    // In insecure mode, no member can be asked, so every round would read the same hash-only entries in vain.
    ...(config.node.gossip.insecure ? [] : [askingToVerify(comparison, node)]),

    new Eraser({ ...erasing(parts), erasures: store.erasures, wipe: store.wipe }),
    versionEraser(node, store.erasedVersions),
    lateCopyEraser(node, store.erasures),
    ...erasingByRule(parts, metrics, progress.note),
    forgettingSpentKeys(store.log, members.clock),
    ...archiving(startup, parts),
    new Packer({ store: store.log, pack: store.pack }),
    new LogCloser({ replica: node.replica, closedLogs, append: (records) => node.append(records), logger }),
  ];
}

function archiving({ config, logger, metrics, archiveExpiryPauseMs }: Startup, parts: UpkeepParts): Task[] {
  const { data, node, queues, members } = parts;
  if (data.archived === undefined) return [];
  const { archive, reader, broken } = data.archived;
  const isReadOnly = config.archive.servers.length > 0 && config.archive.s3 !== undefined;
  if (isReadOnly) logger.warn('the archive is read-only until its move to S3 ends with the removal of archive.servers');
  const archiver = new Archiver({
    ...erasing(parts),
    logger,
    archive,
    broken,
    copies: node.integrity.copies,
    erasedEverywhere: (origin, seqs) => members.erasedEverywhere(origin, seqs),
    overtakenFrom: (origin) => node.replica.overtaken.get(origin)?.firstSeq,
    usedBytes: () => data.store.database.usedBytes,
    ownOrigin: node.origin,
    options: config.archive,
    expiryPauseMs: archiveExpiryPauseMs,
    isReadOnly,
    mayEraseByRule: () => members.settings.mayErase,
    work: queues?.work ?? noWork,
    onErased: () => reader.clear(),
  });
  observeArchive(metrics, archiver, reader, broken);
  return archiver.tasks();
}
