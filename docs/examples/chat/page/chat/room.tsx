import type { User } from 'grapevine/client';
import { useGrapevine, useMessages } from 'grapevine/react';
import { useEffect } from 'react';
import { Problem } from '../problem.tsx';
import { readTopic, roomTopic } from '../topics.ts';
import { Composer } from './composer.tsx';
import { Entry, WaitingEntry } from './entry.tsx';
import { History } from './history.tsx';
import { useTyping } from './use-typing.ts';
import './chat.css';

export function Room({ room, user }: { room: string; user: User }) {
  const topic = roomTopic(room);
  const chat = useMessages(topic, { pageSize: 30 });
  const { typists, announce } = useTyping(topic, user);
  useMarkAsRead(user, room, chat.position);
  return (
    <>
      <h1># {room}</h1>
      <History hasOlder={chat.hasOlder} loadOlder={chat.loadOlder} isLoading={chat.isLoading}>
        {chat.messages.map((message) => (
          <Entry key={message.key ?? message.id} message={message} isOwn={message.author === user.id} chat={chat} />
        ))}
        {chat.waiting.map((message) => (
          <WaitingEntry key={message.idempotencyKey} message={message} author={user.id} />
        ))}
      </History>
      <Problem error={chat.error} />
      <p className="typing" role="status">
        {typists.length > 0 && `${typists.join(' and ')} ${typists.length === 1 ? 'is' : 'are'} typing…`}
      </p>
      <Composer send={chat.send} onTyping={announce} />
    </>
  );
}

/** Saves how far the user has read, for the unread counts on all their devices. */
function useMarkAsRead(user: User, room: string, position: string | undefined): void {
  const grapevine = useGrapevine();
  const topic = readTopic(user);
  useEffect(() => {
    // If this fails, the next message repeats it.
    if (position !== undefined) grapevine.publish(topic, position, { key: room }).catch(console.warn);
  }, [grapevine, topic, room, position]);
}
