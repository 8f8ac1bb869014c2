import { ask } from '../../api/graphql.ts';
import { ConfirmDialog } from '../confirm-dialog.tsx';

interface EraseDialogProps {
  readonly id: string;
  /** `done` is true if the message was erased. */
  readonly onClose: (done: boolean) => void;
}

/** Asks for confirmation, and erases a message on all nodes. */
export function EraseDialog({ id, onClose }: EraseDialogProps) {
  const erase = async (): Promise<void> => void (await ask('erase', { id }));
  return (
    <ConfirmDialog
      title="Erase this message?"
      action="Erase for good"
      busy="Erasing…"
      isDangerous
      run={erase}
      onClose={onClose}
    >
      <p>
        Its body, headers, author and other texts disappear from all nodes, also from those that are away now. The id,
        the position and the proof remain. This cannot be undone.
      </p>
    </ConfirmDialog>
  );
}
