import type { User } from 'grapevine/client';
import { type ListedMessage, type Messages, useMessages } from 'grapevine/react';
import { useCallback, useRef } from 'react';
import { Problem, useAction } from '../problem.tsx';
import { roomTopic } from '../topics.ts';
import { Composer } from './composer.tsx';
import { Entry, WaitingEntry } from './entry.tsx';
import { History } from './history.tsx';
import { useMarkAsRead } from './use-mark-as-read.ts';
import './chat.css';

export function Room({ room, user }: { room: string; user: User }) {
  const topic = roomTopic(room);
  const chat = useMessages(topic, { pageSize: 30 });
  useMarkAsRead(user, room, chat.position);
  const history = useRef<HTMLDivElement>(null);
  // The room shows this error, because the entry can be gone before its deletion fails.
  const { run, error } = useAction();

  const deleteMessage = useCallback(
    (message: ListedMessage) => {
      if (!confirm('Delete this message? This cannot be undone.')) return;
      history.current?.focus();
      run(chat.remove(message));
    },
    [chat.remove, run],
  );

  const send: Messages['send'] = (body, options) => {
    history.current?.scrollTo({ top: 0 });
    return chat.send(body, options);
  };

  return (
    <>
      <title>{`# ${room} · Team chat`}</title>
      <h1># {room}</h1>
      {/* Screen readers read what is added to a log. The key keeps the first page out of that. */}
      <History key={`${chat.isLoading}`} ref={history} chat={chat}>
        {chat.messages.map((message) => (
          <Entry
            key={message.key ?? message.id}
            message={message}
            isOwn={message.author === user.id}
            edit={chat.edit}
            onDelete={deleteMessage}
          />
        ))}
        {chat.waiting.map((message) => (
          <WaitingEntry key={message.idempotencyKey} message={message} author={user.id} onDismiss={chat.dismiss} />
        ))}
      </History>
      <Problem error={chat.error ?? error} />
      <Composer topic={topic} user={user} send={send} />
    </>
  );
}
