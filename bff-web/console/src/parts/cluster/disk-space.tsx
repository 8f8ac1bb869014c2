import { type DiskUsage, type NodeSpace, nodeSpaceSchema } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { spaceWarnings, whenFull } from '@grapevine/shared/contracts/cluster/space-words.ts';
import { ask } from '../../api/graphql.ts';
import { usePolledRead } from '../../api/use-query.ts';
import { bytes, count, duration, orDash, printable } from '../../format.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { Problem } from '../problem.tsx';

/** What takes the space of each node, when its disk is full, and what holds up pruning. */
export function DiskSpace() {
  const { data: nodes = [], problem } = usePolledRead(readSpace, 'space', {});
  return (
    <section class="card" aria-labelledby="space-title">
      <h2 id="space-title">Disk space</h2>
      <Problem problem={problem} />
      <DataTable caption="Disk space" columns={columns} rows={nodes} keyOf={({ name }) => name} />
      {spaceWarnings(nodes).map((warning) => (
        <p key={warning} class="trouble">
          {printable(warning)}.
        </p>
      ))}
      <p class="note">
        Reusable space is free inside the database’s file, and counts as room. <code>grapevine compact</code> returns it
        to the system.
      </p>
    </section>
  );
}

/** In GraphQL, the reason that holds up pruning is any text, but `spaceWarnings` has words only for the known ones. */
async function readSpace(): Promise<NodeSpace[]> {
  return nodeSpaceSchema.array().parse((await ask('space', {})).cluster.nodes);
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
