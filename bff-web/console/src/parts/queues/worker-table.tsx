import type { Worker } from '../../api/queues.ts';
import { count, duration } from '../../format.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { Untrusted } from '../untrusted.tsx';

/** Lists the workers of a group by principal. `workers` is undefined if its node does not report them. */
export function WorkerTable({ workers }: { readonly workers: readonly Worker[] | undefined }) {
  if (workers === undefined) return <p class="note">The node that delivers its jobs does not report workers.</p>;
  if (workers.length === 0) return <p class="note">No worker has asked the node that delivers its jobs.</p>;
  // Sorted by name. In the order of their last requests, the rows would swap all the time.
  const byName = workers.toSorted((a, b) => a.principal.localeCompare(b.principal));
  return (
    <>
      <DataTable caption="Workers" columns={columns} rows={byName} keyOf={({ principal }) => principal} />
      <p class="note">Workers with the same principal share a row.</p>
    </>
  );
}

const columns: readonly Column<Worker>[] = [
  { name: 'Principal', cell: ({ principal }) => <Untrusted text={principal} /> },
  { name: 'Last seen', class: 'number', cell: ({ idleMs }) => (idleMs < 1_000 ? 'now' : `${duration(idleMs)} ago`) },
  { name: 'Idle workers', class: 'number', cell: ({ waiting }) => count(waiting) },
  { name: 'Done per minute', class: 'number', cell: ({ doneLastMinute }) => count(doneLastMinute) },
  { name: 'Failed per minute', class: 'number', cell: ({ failedLastMinute }) => count(failedLastMinute) },
];
