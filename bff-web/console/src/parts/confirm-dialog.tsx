import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type ApiError, apiErrorOf } from '../api/graphql.ts';
import { closingOnlyBy } from './closing-only-by.ts';
import { ErrorNotice } from './error-notice.tsx';

interface ConfirmDialogProps {
  readonly title: string;
  /** What the action does. */
  readonly children: ComponentChildren;
  /** Text of the button, and while the action runs. */
  readonly action: string;
  readonly busy: string;
  readonly isDangerous?: boolean;
  /** Whether `run` works in steps, and ends early when its signal is aborted. Other actions cannot be stopped. */
  readonly canStop?: boolean;
  readonly run: (stop: AbortSignal) => Promise<void>;
  /** `done` is true if the action succeeded. */
  readonly onClose: (done: boolean) => void;
}

/**
 * Asks for confirmation, and runs an action. The texts and the action stay as they were when the dialog opened: the
 * page behind it keeps changing, and "Pause" must not turn into "Resume" under the pointer. The dialog stays open while
 * the action runs.
 */
export function ConfirmDialog(props: ConfirmDialogProps) {
  const { onClose } = props;
  const [{ title, children, action, busy, isDangerous = false, canStop = false, run }] = useState(props);
  const dialog = useRef<HTMLDialogElement>(null);
  const [problem, setProblem] = useState<ApiError | undefined>();
  const [isBusy, setBusy] = useState(false);
  const isDone = useRef(false);
  const stop = useRef(new AbortController());
  const [isStopping, setStopping] = useState(false);
  useEffect(() => {
    dialog.current?.showModal();
    return () => stop.current.abort();
  }, []);
  const isLocked = isBusy && (!canStop || isStopping);
  const cancel = (): void => {
    if (!isBusy) dialog.current?.close();
    else if (canStop) {
      stop.current.abort();
      setStopping(true);
    }
  };
  const confirm = (): void => {
    setBusy(true);
    setProblem(undefined);
    stop.current = new AbortController();
    run(stop.current.signal)
      .then(() => {
        isDone.current = true;
        // A poll may have seen the result already, and removed the dialog with its row. Closing returns the focus to
        // where it was.
        if (dialog.current === null) onClose(true);
        else dialog.current.close();
      })
      .catch((error: unknown) => {
        setProblem(apiErrorOf(error));
        setBusy(false);
        setStopping(false);
      });
  };
  return (
    <dialog
      ref={dialog}
      aria-labelledby="confirm-title"
      {...closingOnlyBy(cancel, isLocked)}
      onClose={() => onClose(isDone.current)}
    >
      <h2 id="confirm-title">{title}</h2>
      {children}
      <ErrorNotice problem={problem} />
      <div class="actions">
        <button type="button" disabled={isLocked} onClick={cancel}>
          {isBusy && canStop ? 'Stop' : 'Cancel'}
        </button>
        <button type="button" class={isDangerous ? 'danger' : 'primary'} disabled={isBusy} onClick={confirm}>
          {isBusy ? busy : action}
        </button>
      </div>
    </dialog>
  );
}
