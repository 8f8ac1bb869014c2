import type { ComponentChildren } from 'preact';
import { useRef } from 'preact/hooks';
import { ask } from '../../api/graphql.ts';
import { useMay } from '../../api/permissions.ts';
import type { FoundLetters, QueueGroup } from '../../api/queues.ts';
import { count, counted, printable } from '../../format.ts';
import { ConfirmedAction } from '../confirmed-action.tsx';
import { mayDiscard, mayRedrive } from './letter-actions.tsx';

interface BulkActionsProps {
  readonly group: QueueGroup;
  /**
   * How many dead letters the operator sees, and how their ids are found. A dialog keeps the values that both had when
   * it opened.
   */
  readonly total: number;
  readonly find: (after: string | null) => Promise<FoundLetters>;
  /** Follows the verb on the buttons, such as `all`. */
  readonly which: string;
  /** For screen readers, if several buttons have the same label. */
  readonly fullWhich?: string;
  /** Says in the dialogs which letters are meant. */
  readonly children: ComponentChildren;
  /** Called with a sentence that says what was done. */
  readonly onDone: (outcome: string) => void;
}

const actions = [
  {
    verb: 'Redrive',
    busy: 'Redriving…',
    past: 'Redrove',
    operation: 'redriveSome',
    effect:
      'They are published to their topics once more, with you as the author. Subscriptions show them again, but other groups skip them.',
  },
  {
    verb: 'Discard',
    busy: 'Discarding…',
    past: 'Discarded',
    operation: 'discardSome',
    effect: 'They leave the list and do not run again. Their messages stay in their topic until they are erased.',
  },
] as const;
type Action = (typeof actions)[number];

/** Buttons that redrive or discard several dead letters, as far as the operator may. */
export function BulkActions({ group, total, find, which, fullWhich = which, children, onDone }: BulkActionsProps) {
  const may = useMay();
  const outcome = useRef('');
  const isAllowed = { Redrive: mayRedrive(may, group.name, group.topics), Discard: mayDiscard(may, group.name) };
  return (
    <>
      {actions
        .filter(({ verb }) => isAllowed[verb])
        .map((action) => (
          <ConfirmedAction
            key={action.verb}
            label={`${action.verb} ${which}…`}
            fullLabel={`${action.verb} ${fullWhich}…`}
            title={`${action.verb} ${counted(total, 'dead letter')}?`}
            action={`${action.verb} ${which}`}
            busy={action.busy}
            isDangerous={action.verb === 'Discard'}
            canStop
            run={async (stop) => {
              outcome.current = await clearAll(action, group.name, find, stop);
            }}
            onDone={() => onDone(outcome.current)}
          >
            <p>{children}</p>
            <p>{action.effect}</p>
          </ConfirmedAction>
        ))}
    </>
  );
}

/** Returns what became of the dead letters. `stop` ends the work after the request in progress. */
async function clearAll(
  { operation, past }: Action,
  group: string,
  find: BulkActionsProps['find'],
  stop: AbortSignal,
): Promise<string> {
  let done = 0;
  let stayed = 0;
  let reason: string | undefined;
  let after: string | null = null;
  let hasMore = true;
  while (hasMore && !stop.aborted) {
    const { ids, next }: FoundLetters = await find(after);
    if (stop.aborted) break;
    after = next;
    hasMore = next !== null;
    if (ids.length === 0) continue;
    const { cleared } = await ask(operation, { group, ids });
    done += cleared.count;
    stayed += cleared.refused.length;
    reason ??= cleared.refused[0]?.detail;
  }
  const sentence = `${hasMore ? 'Stopped. ' : ''}${past} ${counted(done, 'dead letter')}.`;
  return reason === undefined ? sentence : `${sentence} ${count(stayed)} stayed: ${printable(reason)}`;
}
