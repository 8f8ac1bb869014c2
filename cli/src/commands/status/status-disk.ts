import type { DiskUsage, NodeSpace } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { whenFull } from '@grapevine/shared/contracts/cluster/space-words.ts';
import { byteSize } from '../../terminal/byte-size.ts';
import { formatDuration } from '../../terminal/duration.ts';
import { printableLine } from '../../terminal/printable.ts';
import { table } from '../../terminal/table.ts';

/** The forecast comes first, because a narrow terminal shows only the first columns. */
const sizeColumns = [
  ['room', 'roomBytes'],
  ['growth/day', 'growthBytesPerDay'],
  ['messages', 'messagesBytes'],
  ['proofs', 'proofsBytes'],
  ['indexes', 'indexesBytes'],
  ['other', 'otherBytes'],
  ['reusable', 'reusableBytes'],
] as const satisfies readonly (readonly [string, keyof DiskUsage])[];

/** Returns the table of `status --disk`, and a line per node that prunes. */
export function describeDisks(nodes: readonly NodeSpace[], width: number | undefined): string {
  const rows = nodes.map(({ name, disk }) => [
    name,
    disk === null ? '-' : whenFull(disk),
    ...sizeColumns.map(([, field]) => disk?.[field] ?? null).map((bytes) => (bytes === null ? '-' : byteSize(bytes))),
  ]);
  const pruned = nodes.flatMap(describePruning);
  const heading = ['node', 'full', ...sizeColumns.map(([name]) => name)];
  return [table([heading, ...rows], width), ...(pruned.length === 0 ? [] : ['', ...pruned])].join('\n');
}

function describePruning({ name, pruning }: NodeSpace): string[] {
  if (pruning === null) return [];
  const { afterSeconds, prunedEntries } = pruning;
  return [printableLine(`${name} prunes after ${formatDuration(afterSeconds)} (entries pruned: ${prunedEntries})`)];
}
