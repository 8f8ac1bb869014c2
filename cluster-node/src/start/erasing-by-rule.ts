import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import type { Registry } from '@prometheus-io/client';
import { onlyWhile } from '../background/only-while.ts';
import type { Task } from '../background/scheduler.ts';
import { Retention } from '../retention/retention.ts';
import { observeRetention } from '../retention/retention-metrics.ts';
import { removingStaleMessages } from './create-comparison.ts';
import { pruningEntries } from './create-pruning.ts';
import { createSweepers } from './create-sweepers.ts';
import { erasing, type UpkeepParts } from './upkeep-parts.ts';

/**
 * Returns the tasks that erase because of a setting. They run only while most members have this node's settings. They
 * do not get the configuration, so they cannot depend on an option that the members do not compare.
 */
export function erasingByRule(parts: UpkeepParts, metrics: Registry, onProgress: OnProgress): Task[] {
  const { node, members } = parts;
  const tasks = [
    ...expiringMessages(parts, metrics, onProgress),
    ...expiringRecords(parts),
    // This task depends on the retention rules too: it erases an expired stale message without asking the other
    // members, and without saving a copy.
    removingStaleMessages(node.comparison, node),
    pruningEntries(node.pruning),
  ];
  return tasks.map((task) => onlyWhile(() => members.settings.mayErase, task));
}

function expiringMessages(parts: UpkeepParts, metrics: Registry, onProgress: OnProgress): Task[] {
  const { node, queues, members } = parts;
  const { rules } = members.settings;
  const retention = new Retention({
    ...erasing(parts),
    rules,
    onProgress,
    work: queues?.checkedWork,
    // Before a comparison, the node has to catch up, and only the rules by size and key may be able to free the space
    // for that. So these rules keep running while the node is stalled.
    mayHaveStaleMessages: (reader) => node.driver.stalledMs === undefined && node.comparison.suspendsRetention(reader),
  });
  observeRetention(metrics, retention);
  return rules.all.length > 0 ? [retention] : [];
}

function expiringRecords(parts: UpkeepParts): Task[] {
  const { node, queues, members } = parts;
  const { pruneAfterSeconds } = members.settings.own;
  const grace = pruneAfterSeconds === undefined ? undefined : { ms: pruneAfterSeconds * 1_000, history: node.pruning };
  // Unlike `checkedWork`, `work` does not ask the voters for groups that this node may be missing. That is safe here:
  // this node knows all groups that were waiting for a message that every member has (see `CommonHistory`).
  const work = queues?.work;
  return createSweepers({ ...erasing(parts), grace, work }, members.settings.rules, queues?.records);
}
