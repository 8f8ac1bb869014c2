import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type ApiError, apiErrorOf } from '../api/graphql.ts';
import { Problem } from './problem.tsx';

interface ConfirmDialogProps {
  readonly title: string;
  /** What the action does. */
  readonly children: ComponentChildren;
  /** Text of the button, and while the action runs. */
  readonly action: string;
  readonly busy: string;
  readonly isDangerous?: boolean;
  readonly run: () => Promise<void>;
  /** `done` is true if the action succeeded. */
  readonly onClose: (done: boolean) => void;
}

/** Asks for confirmation, and runs an action. */
export function ConfirmDialog(props: ConfirmDialogProps) {
  const { title, children, action, busy, isDangerous = false, run, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const [problem, setProblem] = useState<ApiError | undefined>();
  const [isBusy, setBusy] = useState(false);
  const isDone = useRef(false);
  useEffect(() => dialog.current?.showModal(), []);
  const confirm = (): void => {
    setBusy(true);
    run()
      .then(() => {
        isDone.current = true;
        // A poll may have seen the result already, and removed the dialog with its row. Closing returns the focus to where it was.
        if (dialog.current === null) onClose(true);
        else dialog.current.close();
      })
      .catch((error: unknown) => {
        setProblem(apiErrorOf(error));
        setBusy(false);
      });
  };
  return (
    <dialog ref={dialog} aria-labelledby="confirm-title" onClose={() => onClose(isDone.current)}>
      <h2 id="confirm-title">{title}</h2>
      {children}
      <Problem problem={problem} />
      <div class="actions">
        <button type="button" onClick={() => dialog.current?.close()}>
          Cancel
        </button>
        <button type="button" class={isDangerous ? 'danger' : 'primary'} disabled={isBusy} onClick={confirm}>
          {isBusy ? busy : action}
        </button>
      </div>
    </dialog>
  );
}
