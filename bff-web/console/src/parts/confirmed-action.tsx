import type { ComponentProps } from 'preact';
import { useState } from 'preact/hooks';
import { ConfirmDialog } from './confirm-dialog.tsx';

type ConfirmedActionProps = Omit<ComponentProps<typeof ConfirmDialog>, 'onClose'> & {
  readonly label: string;
  /** For screen readers, if several buttons have the same label. */
  readonly fullLabel?: string;
  readonly onDone: () => void;
};

/** A button whose action needs a confirmation. */
export function ConfirmedAction({ label, fullLabel, onDone, ...dialog }: ConfirmedActionProps) {
  const [isAsking, setAsking] = useState(false);
  const close = (done: boolean): void => {
    setAsking(false);
    if (done) onDone();
  };
  return (
    <>
      <button type="button" aria-label={fullLabel} onClick={() => setAsking(true)}>
        {label}
      </button>{' '}
      {isAsking && <ConfirmDialog {...dialog} onClose={close} />}
    </>
  );
}
