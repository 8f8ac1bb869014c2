import { deadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { useState } from 'preact/hooks';
import { ask } from '../api/graphql.ts';
import { nextCursor } from '../api/page-info.ts';
import { useMay } from '../api/permissions.ts';
import type { GroupDetails, QueueGroup } from '../api/queues.ts';
import { usePages } from '../api/use-pages.ts';
import { usePolledQuery } from '../api/use-query.ts';
import { counted, printable } from '../format.ts';
import { ConfirmedAction } from '../parts/confirmed-action.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { GoTo } from '../parts/go-to.tsx';
import { IfReadable } from '../parts/if-readable.tsx';
import { Pager } from '../parts/pager.tsx';
import { DeadLetters } from '../parts/queues/dead-letters.tsx';
import { FinishedJobs } from '../parts/queues/finished-jobs.tsx';
import { GroupFigures, GroupSettings } from '../parts/queues/group-facts.tsx';
import { GroupBadge } from '../parts/queues/group-table.tsx';
import { QueueCharts } from '../parts/queues/queue-charts.tsx';
import { UnsettledMessages } from '../parts/queues/unsettled-messages.tsx';
import { WorkerTable } from '../parts/queues/worker-table.tsx';
import { Untrusted } from '../parts/untrusted.tsx';
import { links } from '../route.ts';

/**
 * Shows a group's backlog, its workers, and why its jobs wait. Operators can pause and remove the group, and redrive or
 * discard its dead letters.
 */
export function QueuePage({ name }: { readonly name: string }) {
  const may = useMay();
  const pages = usePages('jobs');
  const { data, problem, again } = usePolledQuery('groupState', {
    group: name,
    after: pages.cursor,
  });
  // While the next page is loading, the state of the group stays.
  const [known, setKnown] = useState<GroupDetails | undefined>();
  const group = problem === undefined ? (data?.unsettledMessages.group ?? known) : undefined;
  if (group !== known) setKnown(group);
  return (
    <>
      <section class="card" aria-labelledby="queue-title">
        <h1 id="queue-title">
          <Untrusted text={name} /> {group !== undefined && <GroupBadge group={group} />}
        </h1>
        <ErrorNotice problem={problem} />
        {group === undefined && problem === undefined && <p class="note">Loading…</p>}
        {group !== undefined && (
          <>
            <GroupFigures group={group} />
            {may('queues:work', name) && (
              <div class="actions">
                <Pause group={group} onDone={again} />
                <Remove group={group} onDone={() => location.assign(links.queues)} />
              </div>
            )}
          </>
        )}
      </section>
      <QueueCharts group={group} />
      {group !== undefined && (
        <>
          <section class="card" aria-labelledby="workers-title">
            <h2 id="workers-title">Workers</h2>
            <WorkerTable workers={group.activity?.workers} />
          </section>
          <section class="card" aria-labelledby="unsettled-title">
            <h2 id="unsettled-title">Why jobs wait</h2>
            {data === undefined ? (
              <p class="note">Loading…</p>
            ) : (
              <UnsettledMessages group={name} depth={group.depth} messages={data.unsettledMessages.nodes} />
            )}
            <Pager
              pages={pages}
              next={nextCursor(data?.unsettledMessages.pageInfo)}
              back="Previous jobs"
              forward="Next jobs"
            />
            <div class="finders">
              <GoTo
                label="Job by id, also a settled one"
                placeholder="64 hexadecimal digits"
                to={(id) => links.job(name, id)}
              />
            </div>
          </section>
          <section class="card" aria-labelledby="dead-title">
            <h2 id="dead-title">Dead letters</h2>
            <IfReadable topic={deadLetterTopic(name)}>
              <DeadLetters group={group} onChange={again} />
            </IfReadable>
          </section>
          <section class="card" aria-labelledby="finished-title">
            <h2 id="finished-title">Finished jobs</h2>
            <FinishedJobs group={name} />
          </section>
          <section class="card" aria-labelledby="settings-title">
            <h2 id="settings-title">Settings</h2>
            <GroupSettings group={group} />
          </section>
        </>
      )}
    </>
  );
}

interface ActionProps {
  readonly group: QueueGroup;
  readonly onDone: () => void;
}

function Pause({ group: { name, paused }, onDone }: ActionProps) {
  return (
    <ConfirmedAction
      label={paused ? 'Resume…' : 'Pause…'}
      title={`${paused ? 'Resume' : 'Pause'} ${printable(name)}?`}
      action={paused ? 'Resume' : 'Pause'}
      busy={paused ? 'Resuming…' : 'Pausing…'}
      run={async () => void (await ask('pause', { group: name, paused: !paused }))}
      onDone={onDone}
    >
      <p>
        {paused
          ? 'Workers get its jobs again.'
          : 'Its jobs wait until you resume it. Workers can finish those that they have, and publishing works as before.'}
      </p>
    </ConfirmedAction>
  );
}

function Remove({ group: { name, depth }, onDone }: ActionProps) {
  return (
    <ConfirmedAction
      label="Remove…"
      title={`Remove ${printable(name)}?`}
      action="Remove"
      busy="Removing…"
      isDangerous
      run={async () => void (await ask('removeGroup', { group: name }))}
      onDone={onDone}
    >
      <p>
        It has {counted(depth, 'unsettled job')}, which no worker will get. Their messages stay in their topics, and
        retention can erase them. Workers that still run get an error. If you define the group again, it starts as a new
        one.
      </p>
    </ConfirmedAction>
  );
}
