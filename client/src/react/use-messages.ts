import { useMemo } from 'react';
import { encodingHeader } from '../binary-body.ts';
import type { Grapevine, Message, Page } from '../connect.ts';
import type { BodyOf } from '../declared-types.ts';
import { isBlob, kindOf } from '../json-text.ts';
import { isJsonType, randomKey } from '../message.ts';
import { editHeader, type ListedMessage, type WaitingMessage } from './message-list.ts';
import { initialWindow, MessageWindow, type WindowValue } from './message-window.ts';
import { useStores } from './provider.ts';
import { requireContent } from './require-content.ts';
import { requireTopic } from './require-topic.ts';
import { useStore } from './use-store.ts';
import type { WriteOptions } from './waiting-writes.ts';

export interface MessagesOptions<Body = unknown> {
  /** How many messages are listed at first, and added by `loadOlder`. At most 100; 50 when absent. */
  readonly pageSize?: number | undefined;
  /**
   * The newest page, which a server has read with `last`. The page may have been passed as JSON. The hook shows the
   * page and continues from it.
   */
  readonly initial?: Page<Body> | undefined;
}

interface Writes<Body> {
  /**
   * Publishes a message with a new random key. The message appears in `waiting` at once. Resolves when the message is
   * in the outbox, or, without an outbox, when the message is stored. Rejects an empty text and empty bytes.
   */
  readonly send: (body: Body | Blob | Uint8Array, options?: WriteOptions) => Promise<void>;
  /**
   * Replaces a message that has a key, and resolves like `send`. The message keeps its headers unless `options` has
   * headers, and its content type if the body stays of the same kind: text, JSON or bytes.
   */
  readonly edit: (
    message: ListedMessage<Body>,
    body: Body | Blob | Uint8Array,
    options?: WriteOptions,
  ) => Promise<void>;
  /**
   * Erases a message with all its versions, or rejects and changes nothing. Needs a connection, and the scope
   * `messages:erase` or, for the user's own messages, `messages:post`. Rejects while an edit of the message is waiting
   * to be sent.
   */
  readonly remove: (message: ListedMessage<Body>) => Promise<void>;
  /** Removes a refused write from `waiting`. */
  readonly dismiss: (refused: WaitingMessage<Body>) => void;
}

export interface Messages<Body = unknown> extends WindowValue<Body>, Writes<Body> {
  /** True until the first page has been read, or has failed. */
  readonly isLoading: boolean;
  /** Why `messages` is no longer live. */
  readonly error: Error | undefined;
}

const unread: WindowValue<never> = {
  messages: [],
  waiting: [],
  hasOlder: false,
  loadOlder: () => undefined,
  position: undefined,
};

/**
 * The newest messages of a topic, live, and older messages on request. A message replaces the earlier message with the
 * same key, and keeps its position in the list. After every 500 live messages, only the newest 500 stay, and
 * `loadOlder` reads the older messages again. Without a topic, the hook reads nothing.
 *
 * @example
 * const { messages, send } = useMessages<string>('rooms/lobby');
 * const greet = () => send('Hello');
 * return messages.map(({ id, author, body }) => <p key={id}>{author}: {body}</p>);
 */
export function useMessages<Body = unknown, Name extends string = string>(
  topic: Name | undefined,
  { pageSize = 50, initial }: MessagesOptions<BodyOf<Name, Body>> = {},
): Messages<BodyOf<Name, Body>> {
  type Stored = BodyOf<Name, Body>;
  const stores = useStores();
  // A page from the middle of a topic would leave a gap.
  const hasInitial = !!topic && initial?.hasNextPage === false;
  const { value = unread, error } = useStore<WindowValue<Stored>, Page<Stored>>(
    topic ? ['messages', topic, pageSize] : undefined,
    (host, data) => new MessageWindow(stores, { topic: requireTopic(topic), pageSize }, host, data),
    hasInitial ? { topic, data: initial, toValue: initialWindow } : undefined,
  );
  const isLoading = !!topic && value.position === undefined && error === undefined;
  return { ...value, isLoading, error, ...useWrites<Stored>(topic, pageSize) };
}

function useWrites<Body>(topic: string | undefined, pageSize: number): Writes<Body> {
  const stores = useStores();
  return useMemo(() => {
    const write = async (key: string, body: unknown, options: WriteOptions): Promise<void> => {
      requireContent(body);
      await stores.writes.publish(requireTopic(topic), key, body, options);
    };
    return {
      send: (body, options = {}) => write(randomKey(), body, options),
      edit: async (message, body, options = {}) => {
        const { key, writtenAt } = message;
        if (key === undefined) throw new TypeError('A message without a key cannot be edited.');
        if (message.topic !== requireTopic(topic)) {
          throw new TypeError(`Expected a message of the topic ${topic}, found one of ${message.topic}.`);
        }
        const contentType = options.contentType ?? (isSameKind(message, body) ? message.contentType : undefined);
        const headers = { ...(options.headers ?? ownHeaders(message)), [editHeader]: writtenAt.toISOString() };
        await write(key, body, { ...options, ...(contentType && { contentType }), headers });
      },
      remove: async (message) => {
        if (message.isWaiting || stores.writes.willReplace(message)) {
          throw new Error('An edit of this message waits, and would bring it back.');
        }
        // An end user's keys get a prefix. So deleting a service's key `status` would delete the user's own
        // `~ada~status` instead. The key is not deleted if a loaded message has such a key.
        const listed = stores.live<WindowValue<Body>>(['messages', topic, pageSize])?.value?.messages ?? [];
        const hasNamesake = listed.some(({ key }) => key?.endsWith(`~${message.key}`));
        await removeMessage(stores.client, message, !hasNamesake);
      },
      dismiss: stores.writes.dismiss,
    };
  }, [stores, topic, pageSize]);
}

/** The headers that the application has set. Other headers describe one version, or would schedule a job again. */
function ownHeaders({ headers = {} }: Partial<Message>): Record<string, string> {
  const isOwn = (name: string): boolean => name !== encodingHeader && !name.startsWith('grapevine-');
  return Object.fromEntries(Object.entries(headers).filter(([name]) => isOwn(name)));
}

/** Whether `body` is read back as it was written with the content type of `message`. A `Blob` has a type of its own. */
function isSameKind({ bytes, contentType, error }: Message, body: unknown): boolean {
  if (error !== undefined) return false;
  if (isBlob(body)) return bytes !== undefined && body.type === '';
  if (kindOf(body) === 'Uint8Array') return bytes !== undefined;
  return bytes === undefined && isJsonType(contentType) === (typeof body !== 'string');
}

/**
 * Erases a message with all its versions, or throws and changes nothing. With `endsKey`, also deletes the key if the
 * client may publish. Readers of the topic's state that do not follow erasures need that deletion.
 */
async function removeMessage(client: Grapevine, { id, topic, key }: Message, endsKey: boolean): Promise<void> {
  if (key === undefined) return void (await client.erase(id));
  await client.erase(id, { allVersions: true });
  if (endsKey) await client.publish(topic, '', { key }).catch(() => undefined);
}
