import type { ListedMessage, Messages, WaitingMessage } from 'grapevine/react';
import { useState } from 'react';
import { Avatar, nameOf } from '../person.tsx';
import { Problem, useAction } from '../problem.tsx';
import { Content } from './content.tsx';
import { Editor } from './editor.tsx';

interface Props {
  message: ListedMessage;
  isOwn: boolean;
  chat: Pick<Messages, 'edit' | 'remove'>;
}

export function Entry({ message, isOwn, chat }: Props) {
  const { author, body, bytes, writtenAt, isEdited, isWaiting } = message;
  const [isEditing, setEditing] = useState(false);
  const { run, error } = useAction();
  return (
    <li className="entry">
      <Avatar principal={author} />
      <p className="about">
        <strong>{nameOf(author)}</strong>
        <time dateTime={writtenAt.toISOString()}>{writtenAt.toLocaleTimeString([], { timeStyle: 'short' })}</time>
        {isEdited && <span>{isWaiting ? 'Sending…' : 'edited'}</span>}
        {isOwn && !isEditing && !isWaiting && (
          <span className="actions">
            {bytes === undefined && (
              <button type="button" onClick={() => setEditing(true)}>
                Edit
              </button>
            )}
            <button type="button" onClick={() => run(chat.remove(message))}>
              Delete
            </button>
          </span>
        )}
      </p>
      {isEditing ? (
        <Editor text={String(body)} onSave={(text) => run(chat.edit(message, text))} onEnd={() => setEditing(false)} />
      ) : (
        <Content message={message} />
      )}
      <Problem error={error} />
    </li>
  );
}

/** A message in the outbox. */
export function WaitingEntry({ message, author }: { message: WaitingMessage; author: string }) {
  return (
    <li className="entry waiting">
      <Avatar principal={author} />
      <p className="about">
        <strong>{nameOf(author)}</strong>
        <span>{message.error ? 'Not sent' : 'Sending…'}</span>
      </p>
      <Content message={message} />
      <Problem error={message.error} />
    </li>
  );
}
