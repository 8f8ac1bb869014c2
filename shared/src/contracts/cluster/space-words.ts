/** The words in which the command line and the console describe a node's space. */
import { explainedHoldUps } from './agreement-words.ts';
import type { DiskUsage, NodeSpace } from './node-space.ts';

/** Two weeks leave time to get larger disks. */
const warningDays = 14;
/** The longest forecast that is shown as a number. The growth of one day says nothing about a later time. */
const longestForecastDays = 365;

/** Returns when the disk is full, such as `in 12 days`, or why there is no such time. */
export function whenFull({ daysUntilFull: days, growthBytesPerDay, roomBytes }: DiskUsage): string {
  if (roomBytes === null) return 'unknown';
  if (days === null) return growthBytesPerDay === null ? 'measuring' : 'not growing';
  if (days === 0) return 'now';
  if (days > longestForecastDays) return 'in over a year';
  if (days >= 2) return `in ${Math.floor(days)} days`;
  const hours = Math.floor(days * 24);
  return hours >= 2 ? `in ${hours} hours` : 'within 2 hours';
}

/**
 * Returns what needs an operator, one sentence per problem that `agreementWarnings` does not name. The sentences
 * contain names of nodes unescaped.
 */
export function spaceWarnings(nodes: readonly NodeSpace[]): string[] {
  const waits = nodes.flatMap(({ name, pruning }) => (pruning?.heldUpBy ?? []).map((one) => ({ name, ...one })));
  const isExplained = explainedHoldUps(nodes);
  const unexplained = waits.filter((wait) => !isExplained(wait, wait.name));
  const byCause = Map.groupBy(unexplained, ({ node, reason }) => `${node} ${reasons[reason]}`);
  return [
    ...nodes.flatMap(diskWarning),
    ...Array.from(
      byCause,
      ([cause, at]) => `${cause}, which holds up pruning at ${at.map(({ name }) => name).join(', ')}`,
    ),
  ];
}

const reasons = {
  behind: 'lacks messages',
  'earlier-release': 'runs an earlier release',
  unreachable: 'does not respond',
  'other-rules': 'has other rules for retention or pruning',
  forked: 'has another branch of a log',
} as const;

function diskWarning({ name, disk }: NodeSpace): string[] {
  if (disk === null || disk.daysUntilFull === null || disk.daysUntilFull >= warningDays) return [];
  if (disk.daysUntilFull === 0) return [`${name} has no room for new messages`];
  return [`${name} will fill its disk ${whenFull(disk)} if it keeps growing at this rate`];
}
