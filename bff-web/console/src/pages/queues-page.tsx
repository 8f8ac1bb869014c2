import { nextCursor } from '../api/page-info.ts';
import { usePages } from '../api/use-pages.ts';
import { usePolledQuery } from '../api/use-query.ts';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { Pager } from '../parts/pager.tsx';
import { GroupTable } from '../parts/queues/group-table.tsx';

/** Lists the groups of all work queues, each with its backlog. */
export function QueuesPage() {
  const pages = usePages('groups');
  const { data, problem } = usePolledQuery('groups', { after: pages.cursor });
  const groups = data?.queueGroups.nodes ?? [];
  return (
    <section class="card" aria-labelledby="queues-title">
      <h1 id="queues-title">Work queues</h1>
      <ErrorNotice problem={problem} />
      {data === undefined && problem === undefined && <p class="note">Loading…</p>}
      {data !== undefined && groups.length === 0 && pages.cursor === undefined && (
        <p class="note">
          There are no groups yet that you may see. One appears here when it is defined or gets its first job.
        </p>
      )}
      {groups.some(({ owner }) => owner === null) && (
        <p class="problem" role="alert">
          Some groups have no node that delivers their jobs. After a crash, another node takes over within seconds,
          unless too few voters run.
        </p>
      )}
      {groups.length > 0 && <GroupTable groups={groups} />}
      <Pager pages={pages} next={nextCursor(data?.queueGroups.pageInfo)} back="Previous groups" forward="Next groups" />
    </section>
  );
}
