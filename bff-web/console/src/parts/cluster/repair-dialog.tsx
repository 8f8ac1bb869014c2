import { useEffect, useRef, useState } from 'preact/hooks';
import type { RepairReport, SetAsideReport } from '../../api/comparison.ts';
import { type ApiError, apiErrorOf, ask } from '../../api/graphql.ts';
import { count, printable } from '../../format.ts';
import { closingOnlyBy } from '../closing-only-by.ts';
import { ErrorNotice } from '../error-notice.tsx';

interface RepairDialogProps {
  readonly origin: string;
  /** The node whose history stays. */
  readonly keep: string;
  /** The node whose history is replaced. */
  readonly node: string;
  /** `done` is true if a repair was made. */
  readonly onClose: (done: boolean) => void;
}

/** Shows what a repair would do, asks for confirmation, and shows the result. */
export function RepairDialog({ onClose, ...chosen }: RepairDialogProps) {
  // The dialog keeps the nodes that it was opened with, because its plan is for these nodes, even if the page now
  // compares others.
  const [{ origin, keep, node }] = useState(chosen);
  const dialog = useRef<HTMLDialogElement>(null);
  const [plan, setPlan] = useState<RepairReport | undefined>();
  const [report, setReport] = useState<RepairReport | undefined>();
  const [problem, setProblem] = useState<ApiError | undefined>();
  const [busy, setBusy] = useState(false);
  const close = useRef<HTMLButtonElement>(null);
  const repair = async (dryRun: boolean): Promise<RepairReport> => {
    const result = await ask('repair', { node, adopt: keep, origin, dryRun });
    return result.repair;
  };
  const fail = (error: unknown): void => setProblem(apiErrorOf(error));
  useEffect(() => {
    dialog.current?.showModal();
    repair(true).then(setPlan).catch(fail);
  }, []);
  // The button with the focus is removed or disabled when the repair ends.
  useEffect(() => {
    if (report !== undefined || problem !== undefined) close.current?.focus();
  }, [report, problem, busy]);
  const confirm = (): void => {
    setBusy(true);
    setProblem(undefined);
    repair(false)
      .then(setReport)
      .catch(fail)
      .finally(() => setBusy(false));
  };
  const cancel = (): void => {
    if (!busy) dialog.current?.close();
  };
  const adopted = report?.origins.some(({ state }) => state === 'adopted') === true;
  return (
    <dialog
      ref={dialog}
      aria-labelledby="repair-title"
      {...closingOnlyBy(cancel, busy)}
      onClose={() => onClose(report !== undefined)}
    >
      <h2 id="repair-title">Keep the history of {keep}?</h2>
      <p>
        {node} replaces its copy of this log by that of {keep}. Messages that only {node} has are moved to the directory{' '}
        <code>set-aside</code> in its data directory; readers no longer see them.
      </p>
      <ErrorNotice problem={problem} />
      {plan === undefined && problem === undefined && <p class="note">Checking what {node} would change…</p>}
      {plan !== undefined && report === undefined && <RepairOutcome report={plan} />}
      {report !== undefined && (
        <div role="status">
          <p class="outcome" data-tone={adopted ? 'equal' : 'unreachable'}>
            {adopted ? `Done: ${node} has the history of ${keep} now.` : `${node} has kept its own history.`}
          </p>
          <RepairOutcome report={report} />
        </div>
      )}
      <div class="actions">
        <button ref={close} type="button" disabled={busy} onClick={cancel}>
          {report === undefined ? 'Cancel' : 'Close'}
        </button>
        {report === undefined && (
          <button type="button" class="danger" disabled={busy || plan === undefined} onClick={confirm}>
            {busy ? 'Repairing…' : `Set the history of ${node} aside`}
          </button>
        )}
      </div>
    </dialog>
  );
}

/** Lists the replaced entries, and the remaining corruption with its reason. */
function RepairOutcome({ report }: { readonly report: RepairReport }) {
  return (
    <ul class="set-aside">
      {report.origins.flatMap(({ origin, left }) =>
        left.map(({ firstSeq, endSeq, damage, why }) => (
          <li key={`${origin} ${firstSeq}`}>
            <b>{span(firstSeq, endSeq)}:</b> {printable(damage)} {printable(why)}
          </li>
        )),
      )}
      {report.origins.flatMap(({ origin, setAside }) =>
        setAside === null ? [] : [<SetAside key={origin} {...setAside} />],
      )}
    </ul>
  );
}

function SetAside({ folder, firstSeq, endSeq, messages, rewritten }: SetAsideReport) {
  return (
    <li>
      <b>{span(firstSeq, endSeq)}</b> had other content on this node; saved to <code>{printable(folder)}</code>:
      <ul>
        {messages.map(({ seq, id, topic, author }) => (
          <li key={id}>
            entry {count(seq)} <code>{id.slice(0, 12)}…</code>{' '}
            <span class="stranger">
              {printable(author)} in {printable(topic)}
            </span>
          </li>
        ))}
      </ul>
      Written again, so that they stay in force: revocations: {count(rewritten.revocations)}, erasures:{' '}
      {count(rewritten.erasures)}. Repeat any changes of schemas and groups among them.
    </li>
  );
}

function span(firstSeq: number, endSeq: number): string {
  return endSeq - firstSeq === 1 ? `Entry ${count(firstSeq)}` : `Entries ${count(firstSeq)} to ${count(endSeq - 1)}`;
}
