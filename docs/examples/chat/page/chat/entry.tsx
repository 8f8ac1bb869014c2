import type { ListedMessage, Messages, WaitingMessage } from 'grapevine/react';
import { memo, useRef, useState } from 'react';
import { Avatar, nameOf } from '../person.tsx';
import { Problem, useAction } from '../problem.tsx';
import { Content } from './content.tsx';
import { Editor } from './editor.tsx';

const time = new Intl.DateTimeFormat([], { timeStyle: 'short' });
const dateAndTime = new Intl.DateTimeFormat([], { dateStyle: 'medium', timeStyle: 'short' });

interface Props {
  message: ListedMessage;
  isOwn: boolean;
  edit: Messages['edit'];
  onDelete: (message: ListedMessage) => void;
}

/** A message stays the same object until it changes, so a new one renders only its own entry. */
export const Entry = memo(function Entry({ message, isOwn, edit, onDelete }: Props) {
  const { author, body, bytes, writtenAt, isEdited, isWaiting } = message;
  const isToday = writtenAt.toDateString() === new Date().toDateString();
  const [isEditing, setEditing] = useState(false);
  const editButton = useRef<HTMLButtonElement>(null);
  const { run, error } = useAction();

  function endEditing() {
    setEditing(false);
    editButton.current?.focus();
  }

  return (
    <li className="entry">
      <Avatar principal={author} />
      <p className="about">
        <strong>{nameOf(author)}</strong>
        <time dateTime={writtenAt.toISOString()}>{(isToday ? time : dateAndTime).format(writtenAt)}</time>
        {isEdited && <span>{isWaiting ? 'Sending…' : 'edited'}</span>}
        {isOwn && (
          <span className="actions">
            {bytes === undefined && (
              <button type="button" ref={editButton} aria-expanded={isEditing} onClick={() => setEditing(!isEditing)}>
                Edit
              </button>
            )}
            {!isWaiting && (
              <button type="button" onClick={() => onDelete(message)}>
                Delete
              </button>
            )}
          </span>
        )}
      </p>
      {isEditing ? (
        <Editor text={String(body)} onSave={(text) => run(edit(message, text))} onEnd={endEditing} />
      ) : (
        <Content message={message} />
      )}
      <Problem error={error} />
    </li>
  );
});

interface WaitingProps {
  message: WaitingMessage;
  author: string;
  onDismiss: Messages['dismiss'];
}

/** A message in the outbox, or one that was refused. */
export function WaitingEntry({ message, author, onDismiss }: WaitingProps) {
  return (
    <li className="entry waiting">
      <Avatar principal={author} />
      <p className="about">
        <strong>{nameOf(author)}</strong>
        <span>{message.error ? 'Not sent' : 'Sending…'}</span>
        {message.error && (
          <span className="actions">
            <button type="button" onClick={() => onDismiss(message)}>
              Dismiss
            </button>
          </span>
        )}
      </p>
      <Content message={message} />
      <Problem error={message.error} />
    </li>
  );
}
