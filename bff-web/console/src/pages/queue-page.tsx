import { useState } from 'preact/hooks';
import { ask } from '../api/graphql.ts';
import { useMay } from '../api/permissions.ts';
import {
  groupStateQuery,
  groupStateSchema,
  pauseMutation,
  pauseSchema,
  type QueueGroup,
  removeGroupMutation,
  removeGroupSchema,
} from '../api/queues.ts';
import { usePages } from '../api/use-pages.ts';
import { usePolledQuery } from '../api/use-polled-query.ts';
import { count, counted, duration, milliseconds, orDash, printable } from '../format.ts';
import { ConfirmedAction } from '../parts/confirmed-action.tsx';
import { Facts } from '../parts/facts.tsx';
import { Pager } from '../parts/pager.tsx';
import { Problem } from '../parts/problem.tsx';
import { DeadLetters } from '../parts/queues/dead-letters.tsx';
import { GroupBadge } from '../parts/queues/group-table.tsx';
import { UnsettledMessages } from '../parts/queues/unsettled-messages.tsx';
import { links } from '../route.ts';

/** Shows what a group has to do and why its messages wait. Operators can pause and remove it, and redrive its dead letters. */
export function QueuePage({ name }: { readonly name: string }) {
  const may = useMay();
  const pages = usePages();
  const { data, problem, again } = usePolledQuery(groupStateSchema, groupStateQuery, {
    group: name,
    after: pages.cursor,
  });
  // While the next page is loading, the state of the group stays.
  const [known, setKnown] = useState<QueueGroup | undefined>();
  const group = problem === undefined ? (data?.unsettledMessages.group ?? known) : undefined;
  if (group !== known) setKnown(group);
  return (
    <>
      <section class="card" aria-labelledby="queue-title">
        <h1 id="queue-title">
          <span class="stranger">{printable(name)}</span> {group !== undefined && <GroupBadge group={group} />}
        </h1>
        <Problem problem={problem} />
        {group === undefined && problem === undefined && <p class="note">Loading…</p>}
        {group !== undefined && (
          <>
            <div class="figures">
              <Facts facts={factsOf(group)} />
            </div>
            {may('queues:work', name) && (
              <div class="actions">
                <Pause group={group} onDone={again} />
                <Remove group={group} onDone={() => location.assign(links.queues)} />
              </div>
            )}
          </>
        )}
      </section>
      {group !== undefined && (
        <>
          <section class="card" aria-labelledby="unsettled-title">
            <h2 id="unsettled-title">Why messages wait</h2>
            {data === undefined ? (
              <p class="note">Loading…</p>
            ) : (
              <UnsettledMessages group={name} messages={data.unsettledMessages.nodes} />
            )}
            <Pager
              pages={pages}
              next={data?.unsettledMessages.pageInfo.next}
              back="Previous messages"
              forward="Next messages"
            />
          </section>
          <DeadLetters group={group} onChange={again} />
        </>
      )}
    </>
  );
}

/** Such as `author = ada, header region = eu`. */
function conditionsOf({ headers, ...fields }: NonNullable<QueueGroup['filter']>): string {
  const ofFields = Object.entries(fields).filter(([, value]) => value !== null);
  const ofHeaders = Object.entries(headers ?? {}).map(([name, value]) => [`header ${name}`, value]);
  return [...ofFields, ...ofHeaders].map((condition) => condition.join(' = ')).join(', ');
}

function rateOf({ jobs, perMs }: NonNullable<QueueGroup['rateLimit']>): string {
  return `${count(jobs)} in ${perMs < 60_000 ? milliseconds(perMs) : duration(perMs)}`;
}

function factsOf(group: QueueGroup) {
  const { topics, ordered, maxAttempts, maxInFlight, owner, depth, oldestAt, inFlight, retrying, deadLetters } = group;
  const { rateLimit, maxDepth, activity } = group;
  return [
    ['Unsettled messages', maxDepth === null ? count(depth) : `${count(depth)} of ${count(maxDepth)}`],
    ['Oldest', oldestAt === null ? '–' : duration(Date.now() - Date.parse(oldestAt))],
    ['In flight', `${count(inFlight ?? 0)} of ${count(maxInFlight)}`],
    ['Idle workers', orDash(activity?.waitingWorkers, count)],
    ['Last request of a worker', orDash(activity?.idleMs, (ms) => (ms === 0 ? 'now' : `${duration(ms)} ago`))],
    ['Done in the last minute', orDash(activity?.doneLastMinute, count)],
    ['Retrying', count(retrying)],
    ['Dead letters', count(deadLetters)],
    ['Attempts', `at most ${count(maxAttempts)}`],
    ['Rate limit', rateLimit === null ? 'none' : rateOf(rateLimit)],
    ['Order', ordered ? 'by key, one at a time' : 'none'],
    ['Filter', group.filter === null ? 'none' : <span class="stranger">{printable(conditionsOf(group.filter))}</span>],
    ['Delivered by', owner === null ? '–' : <a href={links.node(owner)}>{owner}</a>],
    [
      'Topics',
      topics.map((topic, i) => (
        <span key={topic}>
          {i > 0 && ', '}
          <a class="stranger" href={links.topic(topic)}>
            {printable(topic)}
          </a>
        </span>
      )),
    ],
  ] as const;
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
      run={async () => void (await ask(pauseSchema, pauseMutation, { group: name, paused: !paused }))}
      onDone={onDone}
    >
      <p>
        {paused
          ? 'Workers get its messages again.'
          : 'Its messages wait until you resume it. Workers can finish those that they have, and publishing works as before.'}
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
      run={async () => void (await ask(removeGroupSchema, removeGroupMutation, { group: name }))}
      onDone={onDone}
    >
      <p>
        It has {counted(depth, 'unsettled message')}, which no worker will get. They stay in their topics, and retention
        can erase them. Workers that still run get an error. If you define the group again, it starts as a new one.
      </p>
    </ConfirmedAction>
  );
}
