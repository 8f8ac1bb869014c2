import { deadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { useState } from 'preact/hooks';
import { ask } from '../api/graphql.ts';
import type { Message } from '../api/messages.ts';
import { useMay } from '../api/permissions.ts';
import type { JobStatus } from '../api/queues.ts';
import { usePolledQuery, useQuery } from '../api/use-query.ts';
import { count, dateAndTime, printable } from '../format.ts';
import { ActionOutcome } from '../parts/action-outcome.tsx';
import { Body } from '../parts/body.tsx';
import { ConfirmedAction } from '../parts/confirmed-action.tsx';
import { ErrorNotice } from '../parts/error-notice.tsx';
import { type Fact, Facts } from '../parts/facts.tsx';
import { IfReadable } from '../parts/if-readable.tsx';
import { DeadJob } from '../parts/queues/dead-job.tsx';
import { FailedAttempts } from '../parts/queues/failed-attempts.tsx';
import { JobBadge } from '../parts/queues/job-badge.tsx';
import { WaitingReason } from '../parts/queues/waiting-reason.tsx';
import { ShortHash } from '../parts/short-hash.tsx';
import { Untrusted } from '../parts/untrusted.tsx';
import { links } from '../route.ts';

interface JobPageProps {
  readonly group: string;
  readonly id: string;
}

/**
 * Shows one job with its body, state, progress, result and stack traces. Operators can cancel it, or redrive or
 * discard it if it is dead.
 */
export function JobPage({ group, id }: JobPageProps) {
  const may = useMay();
  const { data, problem, again } = usePolledQuery('job', { group, id });
  const stored = useQuery('message', { id });
  const [outcome, setOutcome] = useState('');
  const job = data?.job;
  const message = stored.data?.message ?? undefined;
  const cancel = async (): Promise<void> => {
    const { state } = (await ask('cancelJob', { group, id })).cancelJob;
    setOutcome(state === 'cancelled' ? 'The job is cancelled.' : `The job had ended already: it is ${state}.`);
  };
  const texts = { Body: message?.body, Reason: job?.reason, Progress: job?.progress, Result: job?.result };
  return (
    <>
      <section class="card" aria-labelledby="job-title">
        <h1 id="job-title">
          Job <ShortHash hash={id} what="id" digits={16} /> {job !== undefined && <JobBadge state={job.state} />}
        </h1>
        <ErrorNotice problem={problem ?? (job?.state === 'erased' ? undefined : stored.problem)} />
        <ActionOutcome text={outcome} />
        {job === undefined && problem === undefined && <p class="note">Loading…</p>}
        {job !== undefined && <Facts facts={factsOf(group, job, message)} />}
        {(job?.state === 'waiting' || job?.state === 'running') && may('queues:work', group) && (
          <div class="actions">
            <ConfirmedAction
              label="Cancel job…"
              title="Cancel this job?"
              action="Cancel job"
              busy="Cancelling…"
              isDangerous
              run={cancel}
              onDone={again}
            >
              <p>
                If it waits, it never runs. If it runs, its worker is told to stop. Other groups still get the message.
              </p>
            </ConfirmedAction>
          </div>
        )}
      </section>
      {job?.state === 'dead' && (
        <section class="card" aria-labelledby="letter-title">
          <h2 id="letter-title">Dead letter</h2>
          <IfReadable topic={deadLetterTopic(group)}>
            <DeadJob group={group} id={id} />
          </IfReadable>
        </section>
      )}
      {Object.entries(texts).map(
        ([title, text]) =>
          text != null && (
            <section key={title} class="card" aria-label={title}>
              <h2>{title}</h2>
              <Body text={text} />
            </section>
          ),
      )}
      {job !== undefined && (may('cluster:inspect') || may('queues:work', group)) && (
        <FailedAttempts group={group} id={id} hasFailed={job.attempts > 0} />
      )}
    </>
  );
}

function factsOf(group: string, { attempts, why, until }: JobStatus, message: Message | undefined): Fact[] {
  const queue = (
    <a class="stranger" href={links.queue(group)}>
      {printable(group)}
    </a>
  );
  const facts: Fact[] = [['Group', queue]];
  if (why !== null)
    facts.push(['Waits for', <WaitingReason key="why" group={group} why={why} until={until} behind={null} />]);
  facts.push(['Failed attempts', count(attempts)]);
  if (message === undefined) return facts;
  const details = <a href={links.message(message.id)}>Headers and proof</a>;
  return [
    ...facts,
    ['Published', dateAndTime(message.createdAt)],
    ['Author', <Untrusted key="author" text={message.author} />],
    ['Key', <Untrusted key="key" text={message.key ?? '–'} />],
    ['Message', details],
  ];
}
