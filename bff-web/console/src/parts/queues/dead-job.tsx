import { deadLetterHeaders, deadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { useEffect, useState } from 'preact/hooks';
import type { Message } from '../../api/messages.ts';
import { previousCursor } from '../../api/page-info.ts';
import { usePolledQuery } from '../../api/use-query.ts';
import { links } from '../../route.ts';
import { ActionOutcome } from '../action-outcome.tsx';
import { ErrorNotice } from '../error-notice.tsx';
import { LetterActions } from './letter-actions.tsx';

interface DeadJobProps {
  readonly group: string;
  /** Id of the job that failed for good. */
  readonly id: string;
}

/** Pages to search for a dead letter, each of about 500. Older letters are found in the list of their queue. */
const maxPages = 20;

/** Finds the dead letter of a job, and shows what can be done with it. */
export function DeadJob({ group, id }: DeadJobProps) {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const filter = { headers: { [deadLetterHeaders.id]: id } };
  const search = { topic: deadLetterTopic(group), filter, last: 1, before: cursors.at(-1) };
  const { data, problem } = usePolledQuery('filteredPage', search);
  const letter = data?.messages.edges[0]?.node;
  const next = letter === undefined && cursors.length < maxPages ? previousCursor(data?.messages.pageInfo) : undefined;
  useEffect(() => {
    if (next !== undefined) setCursors([...cursors, next]);
  }, [next]);
  if (letter !== undefined) return <Letter group={group} id={id} letter={letter} />;
  if (data === undefined || next !== undefined) return <ErrorNotice problem={problem} />;
  return (
    <p class="note">
      Its dead letter is not among the newest ones. <a href={links.queue(group)}>The queue</a> lists all of them.
    </p>
  );
}

function Letter({ group, id, letter }: DeadJobProps & { readonly letter: Message }) {
  // Until it is redriven or discarded, a dead letter is a job of the group that is named like the dead-letter topic.
  const { data, problem, again } = usePolledQuery('job', { group: letter.topic, id: letter.id });
  const [outcome, setOutcome] = useState('');
  const isOpen = data?.job.state === 'waiting' || data?.job.state === 'running';
  const show = (text: string): void => {
    setOutcome(text);
    again();
  };
  return (
    <>
      <ErrorNotice problem={problem} />
      <ActionOutcome text={outcome} />
      {data !== undefined && (
        <p>
          Its <a href={links.message(letter.id)}>dead letter</a>{' '}
          {isOpen ? 'waits for an operator.' : 'was redriven or discarded.'}
        </p>
      )}
      {isOpen && (
        <div class="actions">
          <LetterActions
            group={group}
            id={letter.id}
            jobId={id}
            topic={letter.headers?.[deadLetterHeaders.topic] ?? group}
            onDone={show}
          />
        </div>
      )}
    </>
  );
}
