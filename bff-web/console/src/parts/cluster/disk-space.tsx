import type { DiskUsage, NodeSpace } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { whenFull } from '@grapevine/shared/contracts/cluster/space-words.ts';
import type { Asked } from '../../api/use-query.ts';
import { bytes, count, duration, orDash } from '../../format.ts';
import { Card } from '../card.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { ErrorNotice } from '../error-notice.tsx';

/** Shows what uses the disk space of each node, and when each disk will be full. */
export function DiskSpace({ space }: { readonly space: Asked<NodeSpace[]> }) {
  const { data: nodes = [], problem } = space;
  return (
    <Card title="Disk space">
      <ErrorNotice problem={problem} />
      <DataTable caption="Disk space" columns={columns} rows={nodes} keyOf={({ name }) => name} />
      <p class="note">
        Reusable space is free inside the database’s file, and counts as room. <code>grapevine compact</code> returns it
        to the system.
      </p>
    </Card>
  );
}

const columns: readonly Column<NodeSpace>[] = [
  { name: 'Node', cell: ({ name }) => name },
  { name: 'Full', cell: ({ disk }) => orDash(disk, whenFull) },
  sizeColumn('Room', 'roomBytes'),
  sizeColumn('Growth a day', 'growthBytesPerDay'),
  sizeColumn('Messages', 'messagesBytes'),
  sizeColumn('Proofs', 'proofsBytes'),
  sizeColumn('Indexes', 'indexesBytes'),
  sizeColumn('Other', 'otherBytes'),
  sizeColumn('Reusable', 'reusableBytes'),
  { name: 'Pruning', cell: describePruning },
];

function sizeColumn(name: string, field: keyof DiskUsage): Column<NodeSpace> {
  const signed = (value: number): string => (value < 0 ? `−${bytes(-value)}` : bytes(value));
  return { name, class: 'number', cell: ({ disk }) => orDash(disk?.[field], signed) };
}

function describePruning({ disk, pruning }: NodeSpace): string {
  if (pruning === null) return disk === null ? '–' : 'off';
  return `after ${duration(pruning.afterSeconds * 1_000)}, ${count(pruning.prunedEntries)} pruned`;
}
