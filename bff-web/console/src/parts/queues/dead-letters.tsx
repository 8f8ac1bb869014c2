import { useRef, useState } from 'preact/hooks';
import { ask } from '../../api/graphql.ts';
import { nextCursor } from '../../api/page-info.ts';
import { useMay } from '../../api/permissions.ts';
import type { DeadLetter, QueueGroup } from '../../api/queues.ts';
import { usePages } from '../../api/use-pages.ts';
import { usePolledQuery } from '../../api/use-query.ts';
import { count, counted, dateAndTime, excerpt, printable, shortId } from '../../format.ts';
import { links } from '../../route.ts';
import { ActionOutcome } from '../action-outcome.tsx';
import { ConfirmDialog } from '../confirm-dialog.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { Pager } from '../pager.tsx';
import { Problem } from '../problem.tsx';
import { JobLink } from './job-link.tsx';
import { LetterActions, mayDiscard, mayRedrive } from './letter-actions.tsx';
import { shownCharacters } from './shown-characters.ts';

interface DeadLettersProps {
  readonly group: QueueGroup;
  readonly onChange: () => void;
}

/** Lists jobs that failed for good with their reasons, and redrives or discards them on request. */
export function DeadLetters({ group: { name: group, topics, deadLetters: total }, onChange }: DeadLettersProps) {
  const may = useMay();
  const pages = usePages('dead letters');
  const { data, problem, again } = usePolledQuery('deadLetters', { group, after: pages.cursor });
  const [outcome, setOutcome] = useState('');
  const [isAsking, setAsking] = useState(false);
  const redriven = useRef('');
  const letters = data?.deadLetters.nodes ?? [];
  const show = (text: string): void => {
    setOutcome(text);
    again();
    onChange();
  };
  const actions: Column<DeadLetter> = {
    name: 'Actions',
    class: 'wide buttons',
    cell: ({ id, originalId, topic }) => (
      <LetterActions group={group} id={id} jobId={originalId ?? id} topic={topic} onDone={show} />
    ),
  };
  return (
    <>
      <Problem problem={problem} />
      <ActionOutcome text={outcome} />
      {data !== undefined && total === 0 && letters.length === 0 && <p class="note">No job has failed for good.</p>}
      {total > 0 && data !== undefined && letters.length === 0 && (
        <p class="note">This page has no dead letters left.</p>
      )}
      {letters.length > 0 && (
        <DataTable
          caption="Dead letters, oldest first"
          columns={mayDiscard(may, group) ? [...columnsOf(group), actions] : columnsOf(group)}
          rows={letters}
          keyOf={({ id }) => id}
        />
      )}
      <Pager
        pages={pages}
        next={nextCursor(data?.deadLetters.pageInfo)}
        back="Previous letters"
        forward="Next letters"
      />
      {letters.length > 0 && mayRedrive(may, group, topics) && (
        <div class="actions">
          <button type="button" onClick={() => setAsking(true)}>
            Redrive all…
          </button>
        </div>
      )}
      {isAsking && (
        <ConfirmDialog
          title={`Redrive ${counted(total, 'dead letter')}?`}
          action="Redrive all"
          busy="Redriving…"
          canStop
          run={async (stop) => {
            redriven.current = await redriveAll(group, total, stop);
          }}
          onClose={(done) => {
            setAsking(false);
            if (done) show(redriven.current);
          }}
        >
          <p>
            They are published to their topics once more, with you as the author. Subscriptions show them again, but
            other groups skip them.
          </p>
        </ConfirmDialog>
      )}
    </>
  );
}

const columnsOf = (group: string): readonly Column<DeadLetter>[] => [
  {
    name: 'Job',
    cell: ({ id, originalId }) =>
      originalId === null ? (
        <a href={links.message(id)}>
          <code>{shortId(id)}…</code>
        </a>
      ) : (
        <JobLink group={group} id={originalId} />
      ),
  },
  { name: 'Body', class: 'stranger wide', cell: ({ body }) => <code>{excerpt(body, shownCharacters.body)}</code> },
  { name: 'Reason', class: 'stranger reason', cell: ({ reason }) => excerpt(reason, shownCharacters.reason) },
  { name: 'Attempts', class: 'number', cell: ({ attempts }) => count(attempts) },
  { name: 'Failed', class: 'number', cell: ({ failedAt }) => dateAndTime(failedAt) },
];

/**
 * Returns what became of the dead letters. Jobs that fail again return to the list, so it ends after `total`.
 * `stop` ends it after the request in progress.
 */
async function redriveAll(group: string, total: number, stop: AbortSignal): Promise<string> {
  const refused = new Map<string, string>();
  let redriven = 0;
  for (;;) {
    const { redriveDeadLetters: step } = await ask('redrive', { group });
    redriven += step.redriven;
    const news = step.refused.filter(({ id }) => !refused.has(id));
    for (const { id, detail } of news) refused.set(id, detail);
    const hasMore = step.remaining > 0 && redriven < total && (step.redriven > 0 || news.length > 0);
    if (hasMore && !stop.aborted) continue;
    const [reason] = refused.values();
    const done = `${hasMore ? 'Stopped. ' : ''}Redrove ${counted(redriven, 'dead letter')}.`;
    return reason === undefined ? done : `${done} ${count(refused.size)} stayed: ${printable(reason)}`;
  }
}
