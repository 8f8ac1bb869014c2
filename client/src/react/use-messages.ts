import { useCallback, useMemo } from 'react';
import type { PublishOptions } from '../connect.ts';
import { randomKey } from '../message.ts';
import { editHeader, type ListedMessage, type WaitingMessage, writeHeader } from './message-list.ts';
import { MessageWindow, type WindowView } from './message-window.ts';
import { useProvided } from './provider.ts';
import { type Follow, useLive } from './use-live.ts';

type SendOptions = Pick<PublishOptions, 'headers' | 'contentType'>;

interface Writes<Body> {
  /** Publishes a message with a key of its own. Resolves when it is in the outbox, or without one, when it is stored. Rejects an empty text. */
  readonly send: (body: Body | Blob | Uint8Array, options?: SendOptions) => Promise<void>;
  /** Replaces a message that has a key, in the same way. */
  readonly edit: (message: ListedMessage<Body>, body: Body | Blob | Uint8Array, options?: SendOptions) => Promise<void>;
  /** Ends the key of a message, and erases it. Needs a connection, and rejects while an edit of it waits. */
  readonly remove: (message: ListedMessage<Body>) => Promise<void>;
}

export interface Messages<Body = unknown> extends WindowView<Body>, Writes<Body> {
  /** Removes a refused write from `waiting`. */
  readonly dismiss: (refused: WaitingMessage<Body>) => void;
}

const loading: WindowView<never> = {
  messages: [],
  waiting: [],
  isLoading: true,
  hasOlder: false,
  loadOlder: () => undefined,
  position: undefined,
  error: undefined,
};

/**
 * The newest messages of a topic, live, and older ones on request. A message replaces the earlier one with its key, in its place. After every 500
 * live messages, only the newest 500 stay, and `loadOlder` reads the others again. `pageSize` is at most 100.
 */
export function useMessages<Body = unknown>(
  topic: string,
  { pageSize = 50 }: { readonly pageSize?: number } = {},
): Messages<Body> {
  const { client, outbox, refused, dismiss } = useProvided();
  const follow = useCallback<Follow<WindowView<Body>>>(
    (show, signal) => new MessageWindow({ client, outbox, topic, pageSize }, show, signal).follow(),
    [client, outbox, topic, pageSize],
  );
  const { value = loading } = useLive(follow);
  const waiting = useMemo(
    () => [...(refused.filter((write) => write.topic === topic) as WaitingMessage<Body>[]), ...value.waiting],
    [refused, topic, value.waiting],
  );
  return { ...value, ...useWrites<Body>(topic), waiting, dismiss };
}

function useWrites<Body>(topic: string): Writes<Body> {
  const { client, outbox } = useProvided();
  return useMemo(() => {
    const write = async (key: string, body: unknown, options: SendOptions): Promise<void> => {
      if (body === '')
        throw new TypeError('An empty text would end the key of the message. To delete one, call remove.');
      const idempotencyKey = randomKey();
      const headers = { ...options.headers, [writeHeader]: idempotencyKey };
      await (outbox ?? client).publish(topic, body, { ...options, key, idempotencyKey, headers });
    };
    return {
      send: (body, options = {}) => write(randomKey(), body, options),
      edit: async ({ key, writtenAt }, body, options = {}) => {
        if (key === undefined) throw new TypeError('A message without a key cannot be edited.');
        const headers = { ...options.headers, [editHeader]: writtenAt.toISOString() };
        await write(key, body, { ...options, headers });
      },
      remove: async ({ id, key, isWaiting }) => {
        if (isWaiting) throw new Error('An edit of this message waits in the outbox, and would bring it back.');
        // Together, so that a page that closes when the message disappears does not leave its text stored.
        await Promise.all([key !== undefined && client.publish(topic, '', { key }), client.erase(id)]);
      },
    };
  }, [client, outbox, topic]);
}
