import { useState } from 'preact/hooks';
import { groupsQuery, groupsSchema, type QueueGroup } from '../api/queues.ts';
import { usePolledQuery } from '../api/use-polled-query.ts';
import { count, duration, printable } from '../format.ts';
import { type Column, DataTable } from '../parts/data-table.tsx';
import { Badge } from '../parts/node-table.tsx';
import { Problem } from '../parts/problem.tsx';
import { links } from '../route.ts';

/** Lists the groups of all work queues, and how much each has to do. */
export function QueuesPage() {
  /** The cursors that lead to the current page. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const { data, problem } = usePolledQuery(groupsSchema, groupsQuery, { after: cursors.at(-1) });
  const { hasNextPage = false, endCursor = null } = data?.queueGroups.pageInfo ?? {};
  const groups = data?.queueGroups.nodes ?? [];
  return (
    <section class="card" aria-labelledby="queues-title">
      <h1 id="queues-title">Work queues</h1>
      <Problem problem={problem} />
      {data === undefined && problem === undefined && <p class="note">Loading…</p>}
      {data !== undefined && groups.length === 0 && cursors.length === 0 && (
        <p class="note">There are no groups yet. One appears here when it is defined or has processed a job.</p>
      )}
      {groups.some(({ owner }) => owner === null) && (
        <p class="problem" role="alert">
          Some groups have no node that delivers their jobs. After a crash, another node takes over within seconds,
          unless too few voters run.
        </p>
      )}
      {groups.length > 0 && <DataTable caption="Groups" columns={columns} rows={groups} keyOf={({ name }) => name} />}
      {(hasNextPage || cursors.length > 0) && (
        <div class="actions">
          <button type="button" disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
            Previous groups
          </button>
          <button type="button" disabled={!hasNextPage} onClick={() => setCursors([...cursors, endCursor ?? ''])}>
            Next groups
          </button>
        </div>
      )}
    </section>
  );
}

const columns: readonly Column<QueueGroup>[] = [
  {
    name: 'Group',
    cell: ({ name }) => (
      <a class="stranger" href={links.queue(name)}>
        {printable(name)}
      </a>
    ),
  },
  { name: 'Unsettled', class: 'number', cell: ({ depth }) => count(depth) },
  {
    name: 'Oldest',
    class: 'number',
    cell: ({ oldestAt }) => (oldestAt === null ? '–' : duration(Date.now() - Date.parse(oldestAt))),
  },
  { name: 'Retrying', class: 'number', cell: ({ retrying }) => count(retrying) },
  {
    name: 'Dead letters',
    class: 'number',
    cell: ({ deadLetters }) => (deadLetters === 0 ? '0' : <strong data-tone="forked">{count(deadLetters)}</strong>),
  },
  { name: 'State', cell: (group) => <GroupState group={group} /> },
];

export function GroupState({ group: { paused, owner } }: { readonly group: QueueGroup }) {
  if (paused) return <Badge tone="unreachable" words="paused" />;
  return owner === null ? <Badge tone="forked" words="not delivered" /> : <Badge tone="equal" words="active" />;
}
