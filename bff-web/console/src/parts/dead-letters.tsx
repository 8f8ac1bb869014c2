import { useEffect, useRef, useState } from 'preact/hooks';
import { ask } from '../api/graphql.ts';
import { type DeadLetter, deadLettersQuery, deadLettersSchema, redriveMutation, redriveSchema } from '../api/queues.ts';
import { usePolledQuery } from '../api/use-polled-query.ts';
import { count, counted, dateAndTime, printable } from '../format.ts';
import { ConfirmDialog } from './confirm-dialog.tsx';
import { type Column, DataTable } from './data-table.tsx';
import { Problem } from './problem.tsx';
import { MessageLink } from './unsettled-messages.tsx';

interface DeadLettersProps {
  readonly group: string;
  /** Number of dead letters. */
  readonly total: number;
  readonly onChange: () => void;
}

/** Characters of a body to show. */
const shownCharacters = 80;

/** Lists messages that failed for good with their reasons, and repeats them on request. */
export function DeadLetters({ group, total, onChange }: DeadLettersProps) {
  const { data, problem, again } = usePolledQuery(deadLettersSchema, deadLettersQuery, { group });
  const [isAsking, setAsking] = useState(false);
  const [result, setResult] = useState('');
  const status = useRef<HTMLParagraphElement>(null);
  // The button with the focus may be gone.
  useEffect(() => {
    if (result !== '') status.current?.focus();
  }, [result]);
  const letters = data?.deadLetters.nodes ?? [];
  const repeat = async (): Promise<void> => setResult(await redriveAll(group));
  const close = (done: boolean): void => {
    setAsking(false);
    if (!done) return;
    again();
    onChange();
  };
  return (
    <section class="card" aria-labelledby="dead-title">
      <h2 id="dead-title">Dead letters</h2>
      <Problem problem={problem} />
      {result !== '' && (
        <p class="outcome" data-tone="equal" role="status" ref={status} tabIndex={-1}>
          {result}
        </p>
      )}
      {data !== undefined && letters.length === 0 && <p class="note">No message has failed for good.</p>}
      {letters.length > 0 && (
        <>
          <DataTable caption="Dead letters, oldest first" columns={columns} rows={letters} keyOf={({ id }) => id} />
          {total > letters.length && (
            <p class="note">
              These are the oldest {letters.length} of {count(total)}.
            </p>
          )}
          <div class="actions">
            <button type="button" onClick={() => setAsking(true)}>
              Repeat all…
            </button>
          </div>
        </>
      )}
      {isAsking && (
        <ConfirmDialog
          title={`Repeat ${counted(total, 'dead letter')}?`}
          action="Repeat all"
          busy="Repeating…"
          run={repeat}
          onClose={close}
        >
          <p>
            They are published to their topics once more, with you as the author. Subscriptions show them again, but
            other groups skip them.
          </p>
        </ConfirmDialog>
      )}
    </section>
  );
}

const columns: readonly Column<DeadLetter>[] = [
  { name: 'Message', cell: ({ id }) => <MessageLink id={id} /> },
  { name: 'Reason', class: 'stranger reason', cell: ({ reason }) => printable(reason) },
  { name: 'Attempts', class: 'number', cell: ({ attempts }) => count(attempts) },
  { name: 'Failed', cell: ({ failedAt }) => dateAndTime(failedAt) },
  {
    name: 'Body',
    class: 'stranger',
    cell: ({ body }) => (
      <code>
        {printable(body.slice(0, shownCharacters))}
        {body.length > shownCharacters && '…'}
      </code>
    ),
  },
];

/** Returns what became of the dead letters. */
async function redriveAll(group: string): Promise<string> {
  const refused = new Map<string, string>();
  let repeated = 0;
  for (;;) {
    const { redriveDeadLetters: step } = await ask(redriveSchema, redriveMutation, { group });
    repeated += step.redriven;
    const news = step.refused.filter(({ id }) => !refused.has(id));
    for (const { id, detail } of news) refused.set(id, detail);
    if (step.remaining > 0 && (step.redriven > 0 || news.length > 0)) continue;
    const [reason] = refused.values();
    const done = `Repeated ${counted(repeated, 'message')}.`;
    return reason === undefined ? done : `${done} ${counted(refused.size, 'message')} stayed: ${printable(reason)}`;
  }
}
