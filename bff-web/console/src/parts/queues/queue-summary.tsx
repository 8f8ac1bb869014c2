import { needsAttention } from '../../api/group-state.ts';
import { nextCursor } from '../../api/page-info.ts';
import type { QueueGroup } from '../../api/queues.ts';
import { usePolledQuery } from '../../api/use-query.ts';
import { counted, printable } from '../../format.ts';
import { links } from '../../route.ts';
import { GroupTable } from './group-table.tsx';

/** More rows would push the rest of the overview off the screen. */
const shownGroups = 5;

/** The work queues on the overview: their totals, and the groups that need attention or have the most jobs. */
export function QueueSummary() {
  const { data, problem } = usePolledQuery('groups', {});
  const groups = data?.queueGroups.nodes ?? [];
  const urgent = groups.toSorted((a, b) => Number(needsAttention(b)) - Number(needsAttention(a)) || b.depth - a.depth);
  const total = (field: keyof Pick<QueueGroup, 'depth' | 'deadLetters'>): number =>
    groups.reduce((sum, group) => sum + group[field], 0);
  return (
    <section class="card" aria-labelledby="queues-title">
      <h2 id="queues-title">Work queues</h2>
      {problem !== undefined && <p class="note">{printable(problem.message)}</p>}
      {data !== undefined && groups.length === 0 && <p class="note">There are no groups yet that you may see.</p>}
      {groups.length > 0 && (
        <>
          <p class="note">
            {counted(total('depth'), 'unsettled job')} and {counted(total('deadLetters'), 'dead letter')} in{' '}
            {nextCursor(data?.queueGroups.pageInfo) !== undefined && 'the first '}
            <a href={links.queues}>{counted(groups.length, 'group')}</a>.
          </p>
          <GroupTable groups={urgent.slice(0, shownGroups)} />
        </>
      )}
    </section>
  );
}
