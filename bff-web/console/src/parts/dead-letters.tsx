import { useEffect, useRef, useState } from 'preact/hooks';
import { ask } from '../api/graphql.ts';
import {
  type DeadLetter,
  deadLettersQuery,
  deadLettersSchema,
  discardMutation,
  discardSchema,
  redriveMutation,
  redriveOneMutation,
  redriveOneSchema,
  redriveSchema,
} from '../api/queues.ts';
import { usePolledQuery } from '../api/use-polled-query.ts';
import { count, counted, dateAndTime, printable, shortId } from '../format.ts';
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

/** What the user is asked to confirm. */
type Question = { readonly action: 'repeat-all' } | { readonly action: 'repeat' | 'discard'; readonly id: string };

/** Characters of a body to show. */
const shownCharacters = 80;

/** Lists messages that failed for good with their reasons, and repeats or discards them on request. */
export function DeadLetters({ group, total, onChange }: DeadLettersProps) {
  const { data, problem, again } = usePolledQuery(deadLettersSchema, deadLettersQuery, { group });
  const [question, setQuestion] = useState<Question | undefined>();
  const [result, setResult] = useState('');
  const status = useRef<HTMLParagraphElement>(null);
  // The button with the focus may be gone.
  useEffect(() => {
    if (result !== '') status.current?.focus();
  }, [result]);
  const letters = data?.deadLetters.nodes ?? [];
  const repeatAll = async (): Promise<void> => setResult(await redriveAll(group));
  const repeat = async (id: string): Promise<void> => {
    await ask(redriveOneSchema, redriveOneMutation, { group, id });
    setResult(`Repeated the message ${shortId(id)}.`);
  };
  const discard = async (id: string): Promise<void> => {
    await ask(discardSchema, discardMutation, { group, id });
    setResult(`Discarded the message ${shortId(id)}.`);
  };
  const close = (done: boolean): void => {
    setQuestion(undefined);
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
          <DataTable
            caption="Dead letters, oldest first"
            columns={[...columns, actionsColumn(setQuestion)]}
            rows={letters}
            keyOf={({ id }) => id}
          />
          {total > letters.length && (
            <p class="note">
              These are the oldest {letters.length} of {count(total)}.
            </p>
          )}
          <div class="actions">
            <button type="button" onClick={() => setQuestion({ action: 'repeat-all' })}>
              Repeat all…
            </button>
          </div>
        </>
      )}
      {question?.action === 'repeat-all' && (
        <ConfirmDialog
          title={`Repeat ${counted(total, 'dead letter')}?`}
          action="Repeat all"
          busy="Repeating…"
          run={repeatAll}
          onClose={close}
        >
          <p>
            They are published to their topics once more, with you as the author. Subscriptions show them again, but
            other groups skip them.
          </p>
        </ConfirmDialog>
      )}
      {question?.action === 'repeat' && (
        <ConfirmDialog
          title="Repeat this dead letter?"
          action="Repeat"
          busy="Repeating…"
          run={() => repeat(question.id)}
          onClose={close}
        >
          <p>It is published to its topic once more, with you as the author. Other groups skip it.</p>
        </ConfirmDialog>
      )}
      {question?.action === 'discard' && (
        <ConfirmDialog
          title="Discard this dead letter?"
          action="Discard"
          busy="Discarding…"
          isDangerous
          run={() => discard(question.id)}
          onClose={close}
        >
          <p>It leaves this list and is not repeated. The message stays in its topic until it is erased.</p>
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

function actionsColumn(onAsk: (question: Question) => void): Column<DeadLetter> {
  return {
    name: 'Actions',
    cell: ({ id }) => (
      <>
        <button type="button" aria-label={`Repeat ${shortId(id)}…`} onClick={() => onAsk({ action: 'repeat', id })}>
          Repeat…
        </button>{' '}
        <button type="button" aria-label={`Discard ${shortId(id)}…`} onClick={() => onAsk({ action: 'discard', id })}>
          Discard…
        </button>
      </>
    ),
  };
}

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
