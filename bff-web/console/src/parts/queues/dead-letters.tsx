import { useState } from 'preact/hooks';
import { nextCursor } from '../../api/page-info.ts';
import { useMay } from '../../api/permissions.ts';
import type { DeadLetter, QueueGroup } from '../../api/queues.ts';
import { usePages } from '../../api/use-pages.ts';
import { usePolledQuery, useQuery } from '../../api/use-query.ts';
import { count, dateAndTime, excerpt, shortId } from '../../format.ts';
import { links } from '../../route.ts';
import { ActionOutcome } from '../action-outcome.tsx';
import { type Column, DataTable } from '../data-table.tsx';
import { ErrorNotice } from '../error-notice.tsx';
import { Pager } from '../pager.tsx';
import { BulkActions } from './bulk-actions.tsx';
import { JobLink } from './job-link.tsx';
import { LetterActions, mayDiscard } from './letter-actions.tsx';
import { LetterReasons } from './letter-reasons.tsx';
import { shownCharacters } from './shown-characters.ts';

interface DeadLettersProps {
  readonly group: QueueGroup;
  readonly onChange: () => void;
}

/** Lists jobs that failed for good with their reasons, and redrives or discards them on request. */
export function DeadLetters({ group, onChange }: DeadLettersProps) {
  const { name, deadLetters: total } = group;
  const may = useMay();
  const pages = usePages('dead letters');
  const { data, problem, again } = usePolledQuery('deadLetters', { group: name, after: pages.cursor });
  const summary = useQuery('letterSummary', { group: name });
  const [outcome, setOutcome] = useState('');
  const [ticked, setTicked] = useState<readonly string[]>([]);
  const letters = data?.deadLetters.nodes ?? [];
  // Ticked letters that are not on the current page are left out, so that actions affect only visible letters.
  const selected = letters.map(({ id }) => id).filter((id) => ticked.includes(id));
  const show = (text: string): void => {
    setOutcome(text);
    again();
    summary.again();
    onChange();
  };
  const isActor = mayDiscard(may, name);
  const job: Column<DeadLetter> = {
    name: 'Job',
    cell: ({ id, originalId }) => (
      <span class="selectable">
        {isActor && (
          <input
            type="checkbox"
            aria-label={`Select ${shortId(originalId ?? id)}`}
            checked={selected.includes(id)}
            onChange={() => setTicked(selected.includes(id) ? selected.filter((one) => one !== id) : [...selected, id])}
          />
        )}
        {originalId === null ? (
          <a href={links.message(id)}>
            <code>{shortId(id)}…</code>
          </a>
        ) : (
          <JobLink group={name} id={originalId} />
        )}
      </span>
    ),
  };
  const actions: Column<DeadLetter> = {
    name: 'Actions',
    class: 'wide buttons',
    cell: ({ id, originalId, topic }) => (
      <LetterActions group={name} id={id} jobId={originalId ?? id} topic={topic} onDone={show} />
    ),
  };
  return (
    <>
      <ErrorNotice problem={problem} />
      <ActionOutcome text={outcome} />
      {problem === undefined && <LetterReasons group={group} summary={summary} onDone={show} />}
      {data !== undefined && total === 0 && letters.length === 0 && <p class="note">No job has failed for good.</p>}
      {total > 0 && data !== undefined && letters.length === 0 && (
        <p class="note">This page has no dead letters left.</p>
      )}
      {letters.length > 0 && (
        <>
          <h3>Oldest first</h3>
          <DataTable
            caption="Dead letters, oldest first"
            columns={isActor ? [job, ...columns, actions] : [job, ...columns]}
            rows={letters}
            keyOf={({ id }) => id}
          />
        </>
      )}
      {selected.length > 0 && (
        <div class="actions">
          <BulkActions
            group={group}
            total={selected.length}
            find={async () => ({ ids: selected, next: null })}
            which="selected"
            onDone={show}
          >
            These are the ones that you have selected.
          </BulkActions>
        </div>
      )}
      <Pager
        pages={pages}
        next={nextCursor(data?.deadLetters.pageInfo)}
        back="Previous letters"
        forward="Next letters"
      />
    </>
  );
}

const columns: readonly Column<DeadLetter>[] = [
  { name: 'Body', class: 'stranger wide', cell: ({ body }) => <code>{excerpt(body, shownCharacters.body)}</code> },
  { name: 'Reason', class: 'stranger reason', cell: ({ reason }) => excerpt(reason, shownCharacters.reason) },
  { name: 'Attempts', class: 'number', cell: ({ attempts }) => count(attempts) },
  { name: 'Failed', class: 'number', cell: ({ failedAt }) => dateAndTime(failedAt) },
];
