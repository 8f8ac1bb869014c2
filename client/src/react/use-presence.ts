import { useCallback, useEffect, useRef } from 'react';
import type { Member, Presence } from '../connect.ts';
import { keepTrying } from './keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { type Follow, useLive } from './use-live.ts';

interface Members<State> {
  /** At most 100; empty until they are known. */
  readonly members: readonly Member<State>[];
  readonly count: number;
  readonly error: Error | undefined;
}

type Joined<State> = Omit<Members<State>, 'error'> & { readonly presence: Presence<State> };

const noMembers = { members: [], count: 0, presence: undefined };

/** Who is in a topic, live. With a `state`, which need not be memoized, this client is a member while the component is mounted. */
export function usePresence<State = unknown>(topic: string, state?: State): Members<State> {
  const client = useGrapevine();
  const json: string | undefined = JSON.stringify(state);
  const isMember = json !== undefined;
  const latest = useRef(state);
  useEffect(() => {
    latest.current = state;
  });
  const follow = useCallback<Follow<Joined<State>>>(
    async (show, signal) => {
      const options = { signal, ...(isMember && latest.current !== undefined && { state: latest.current }) };
      const presence = await keepTrying(() => client.presence<State>(topic, options), signal);
      show({ presence, members: presence.members, count: presence.count });
      for await (const { members, count } of presence.changes()) show({ presence, members, count });
    },
    [client, topic, isMember],
  );
  const joined = useLive(follow);
  const { presence, members, count } = joined.value ?? noMembers;
  // Also runs after joining, because the state may have changed meanwhile.
  const update = useCallback(async () => {
    if (json !== undefined) await presence?.update(JSON.parse(json));
  }, [presence, json]);
  const updated = useLive(update);
  return { members, count, error: joined.error ?? updated.error };
}
