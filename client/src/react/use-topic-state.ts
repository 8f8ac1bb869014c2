import { useMemo } from 'react';
import type { Message, StateSnapshot } from '../connect.ts';
import type { BodyOf } from '../declared-types.ts';
import type { WaitingMessage } from './message-list.ts';
import { useStores } from './provider.ts';
import { requireContent } from './require-content.ts';
import { requireTopic } from './require-topic.ts';
import { initialState, type StateMessage, type StateValue, StateView } from './state-view.ts';
import { useStore } from './use-store.ts';
import type { WriteOptions } from './waiting-writes.ts';

export interface TopicStateOptions<Body = unknown> {
  /**
   * The `snapshot()` of a state that a server has read. The snapshot may have been passed as JSON. The hook shows the
   * snapshot and continues from it.
   */
  readonly initial?: StateSnapshot<Body> | undefined;
}

export interface LiveState<Body = unknown> {
  /** By key, in the order of their last changes. Undefined until it has been read, and a new map after changes. */
  readonly state: ReadonlyMap<string, StateMessage<Body>> | undefined;
  /** Why `state` is no longer live. */
  readonly error: Error | undefined;
  /**
   * Replaces the message of a key. `state` shows the write at once, and reverts if the write is refused. Resolves when
   * the write is in the outbox, or, without an outbox, when the write is stored. Rejects an empty text and empty bytes.
   */
  readonly set: (key: string, body: Body | Blob | Uint8Array, options?: WriteOptions) => Promise<void>;
  /**
   * Replaces the message of a key by what `change` returns for it, without losing the change of another client; see
   * `update` of the client. It needs a connection, and `state` shows the message once it is stored.
   */
  readonly update: (
    key: string,
    change: (old: Message<Body> | undefined) => Body | '' | Promise<Body | ''>,
    options?: WriteOptions,
  ) => Promise<void>;
  /** Deletes a key, like `set`. Its earlier messages stay in the topic. */
  readonly remove: (key: string) => Promise<void>;
  /** Writes that the outbox has found refused, with the reason. */
  readonly refused: readonly WaitingMessage<Body>[];
  /** Removes a write from `refused`. */
  readonly dismiss: (refused: WaitingMessage<Body>) => void;
}

const unread: StateValue<never> = { state: undefined, refused: [] };

/**
 * The newest message of each key of a topic, live, with this client's waiting writes. Without a topic, the hook reads
 * nothing.
 *
 * @example
 * const { state, set } = useTopicState<boolean>('settings');
 * const isDark = state?.get('dark')?.body ?? false;
 * return <input type="checkbox" checked={isDark} onChange={() => set('dark', !isDark)} />;
 */
export function useTopicState<Body = unknown, Name extends string = string>(
  topic: Name | undefined,
  { initial }: TopicStateOptions<BodyOf<Name, Body>> = {},
): LiveState<BodyOf<Name, Body>> {
  type Stored = BodyOf<Name, Body>;
  const stores = useStores();
  const { value = unread, error } = useStore<StateValue<Stored>, StateSnapshot<Stored>>(
    topic ? ['state', topic] : undefined,
    (host, data) => new StateView(stores, requireTopic(topic), host, data),
    topic && initial ? { topic, data: initial, toValue: initialState } : undefined,
  );
  const writes = useMemo((): Pick<LiveState<Stored>, 'set' | 'update' | 'remove' | 'dismiss'> => {
    const write = (key: string, body: unknown, options: WriteOptions): Promise<void> =>
      stores.writes.publish(requireTopic(topic), requireKey(key), body, options);
    return {
      set: async (key, body, options = {}) => {
        requireContent(body);
        await write(key, body, options);
      },
      update: async (key, change, options) => {
        const name = requireTopic(topic);
        await stores.writes.settled(name, requireKey(key));
        await stores.client.update<Stored>(name, key, change, options);
      },
      remove: async (key) => write(key, '', {}),
      dismiss: stores.writes.dismiss,
    };
  }, [stores, topic]);
  return { ...value, error, ...writes };
}

function requireKey(key: string): string {
  if (typeof key === 'string' && key !== '') return key;
  throw new TypeError(`Expected a text as key, found ${JSON.stringify(key)}.`);
}
