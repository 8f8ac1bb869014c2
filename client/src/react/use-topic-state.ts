import { useCallback } from 'react';
import type { Message } from '../connect.ts';
import { keepTrying } from './keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { type Follow, useLive } from './use-live.ts';

type ByKey<Body> = ReadonlyMap<string, Message<Body>>;

/** The newest message of each key of a topic, live. `state` is undefined until it has been read, and a new map after every change. */
export function useTopicState<Body = unknown>(
  topic: string,
): { readonly state: ByKey<Body> | undefined; readonly error: Error | undefined } {
  const client = useGrapevine();
  const follow = useCallback<Follow<ByKey<Body>>>(
    async (show, signal) => {
      const state = await keepTrying(() => client.state<Body>(topic, { signal }), signal);
      show(new Map(state.messages));
      for await (const _change of state.changes({ signal })) show(new Map(state.messages));
    },
    [client, topic],
  );
  const { value, error } = useLive(follow);
  return { state: value, error };
}
