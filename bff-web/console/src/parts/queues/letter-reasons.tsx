import { useEffect } from 'preact/hooks';
import { ask, type DataOf } from '../../api/graphql.ts';
import { hasDialog } from '../../api/has-dialog.ts';
import { useMay } from '../../api/permissions.ts';
import type { LetterReason, QueueGroup } from '../../api/queues.ts';
import type { Asked } from '../../api/use-query.ts';
import { count, counted, dateAndTime, printable } from '../../format.ts';
import { type Column, DataTable } from '../data-table.tsx';
import { ErrorNotice } from '../error-notice.tsx';
import { Untrusted } from '../untrusted.tsx';
import { BulkActions } from './bulk-actions.tsx';
import { JobLink } from './job-link.tsx';
import { mayDiscard } from './letter-actions.tsx';

interface LetterReasonsProps {
  readonly group: QueueGroup;
  readonly summary: Asked<DataOf<'letterSummary'>>;
  /** Called with a sentence that says what was done. */
  readonly onDone: (outcome: string) => void;
}

/**
 * Up to this many dead letters, the summary is read again whenever their number changes. Counting more takes a node too
 * long.
 */
const maxFollowed = 2_000;

/**
 * Shows dead letters by their reasons, and redrives or discards the letters with one reason, or all letters that were
 * counted.
 */
export function LetterReasons({ group, summary: { data, problem, isAsking, again }, onDone }: LetterReasonsProps) {
  const may = useMay();
  const summary = data?.deadLetterSummary;
  useEffect(() => {
    // A new count could remove the row whose dialog is open, and so stop its action.
    if (summary !== undefined && group.deadLetters <= maxFollowed && !hasDialog()) again();
  }, [group.deadLetters]);
  if (summary === undefined) return <ErrorNotice problem={problem} />;
  const { snapshot, reasons, complete } = summary;
  const finder = (reason: string | null) => async (after: string | null) =>
    (await ask('letterIds', { group: group.name, snapshot: snapshot ?? '', reason, after })).deadLetterIds;
  const actions: Column<LetterReason> = {
    name: 'Actions',
    class: 'wide buttons',
    cell: ({ pattern, count: total }) => (
      <BulkActions
        group={group}
        total={total}
        find={finder(pattern)}
        which="these"
        fullWhich={`these: ${printable(pattern)}`}
        onDone={onDone}
      >
        These have the reason “<Untrusted text={pattern} />
        ”. Letters that have arrived since they were counted stay.
      </BulkActions>
    ),
  };
  const columns = columnsOf(group.name);
  const others = summary.count - reasons.reduce((sum, reason) => sum + reason.count, 0);
  const isOutdated = !complete || summary.count !== group.deadLetters;
  if (snapshot === null && !isOutdated) return null;
  return (
    <div class="by-reason">
      <h3>By reason</h3>
      {reasons.length > 0 && (
        <DataTable
          caption="Reasons, most frequent first"
          columns={mayDiscard(may, group.name) ? [...columns, actions] : columns}
          rows={reasons}
          keyOf={({ pattern }) => pattern}
        />
      )}
      <p class="note">
        {complete ? counted(summary.count, 'dead letter') : `The oldest ${count(summary.count)}`} counted
        {others > 0 && `, ${count(others)} of them with rarer reasons`}. # stands for an id or a number.
      </p>
      <div class="actions">
        {snapshot !== null && (
          <BulkActions
            group={group}
            total={summary.count}
            find={finder(null)}
            which={complete ? 'all' : 'all counted'}
            onDone={onDone}
          >
            These are all that were counted. Letters that have arrived since then stay.
          </BulkActions>
        )}
        {isOutdated && (
          <button type="button" disabled={isAsking} onClick={again}>
            Count again
          </button>
        )}
      </div>
    </div>
  );
}

const columnsOf = (group: string): readonly Column<LetterReason>[] => [
  { name: 'Reason', cell: ({ pattern }) => <Untrusted text={pattern === '' ? '(no reason)' : pattern} /> },
  { name: 'Letters', class: 'number', cell: (reason) => count(reason.count) },
  {
    name: 'Newest job',
    cell: ({ exampleJobId }) => (exampleJobId === null ? '–' : <JobLink group={group} id={exampleJobId} />),
  },
  { name: 'Last failure', class: 'number', cell: ({ lastFailedAt }) => dateAndTime(lastFailedAt) },
];
