import { nextCursor } from '../../api/page-info.ts';
import type { FinishedJob } from '../../api/queues.ts';
import { usePages } from '../../api/use-pages.ts';
import { usePolledQuery } from '../../api/use-query.ts';
import { count, dateAndTime, excerpt } from '../../format.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { ErrorNotice } from '../error-notice.tsx';
import { Pager } from '../pager.tsx';
import { JobBadge } from './job-badge.tsx';
import { JobLink } from './job-link.tsx';
import { shownCharacters } from './shown-characters.ts';

/** Lists the jobs of a group whose ending is recorded, newest first. */
export function FinishedJobs({ group }: { readonly group: string }) {
  const pages = usePages('finished jobs');
  const { data, problem } = usePolledQuery('finishedJobs', { group, after: pages.cursor });
  const jobs = data?.finishedJobs.nodes ?? [];
  const next = nextCursor(data?.finishedJobs.pageInfo);
  return (
    <>
      <ErrorNotice problem={problem} />
      {jobs.length > 0 && (
        <DataTable
          caption="Finished jobs, newest first"
          columns={columnsOf(group)}
          rows={jobs}
          keyOf={({ id, finishedAt }) => id + finishedAt}
        />
      )}
      {data !== undefined && (
        <p class="note">
          {jobs.length === 0 && (next === undefined ? 'There are none. ' : 'There are none in this period. ')}
          Jobs that succeed are listed only if they or their group keep results.
        </p>
      )}
      <Pager pages={pages} next={next} back="Newer jobs" forward="Older jobs" />
    </>
  );
}

const columnsOf = (group: string): readonly Column<FinishedJob>[] => [
  { name: 'Job', cell: ({ id }) => <JobLink group={group} id={id} /> },
  { name: 'State', cell: ({ state }) => <JobBadge state={state} /> },
  {
    name: 'Result or reason',
    class: 'stranger reason',
    cell: ({ resultStart, reason }) =>
      resultStart === null ? (
        excerpt(reason ?? '–', shownCharacters.reason)
      ) : (
        <code>{excerpt(resultStart, shownCharacters.body)}</code>
      ),
  },
  { name: 'Failed attempts', class: 'number', cell: ({ attempts }) => count(attempts) },
  { name: 'Finished', class: 'number', cell: ({ finishedAt }) => dateAndTime(finishedAt) },
];
