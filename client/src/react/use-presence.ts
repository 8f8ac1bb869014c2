import { useEffect, useId, useRef, useState } from 'react';
import type { Member, Presence, PresenceOptions } from '../connect.ts';
import { jsonText } from '../json-text.ts';
import { keepTrying } from '../reading/keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { requireTopic } from './require-topic.ts';
import { following } from './store.ts';
import { useStore } from './use-store.ts';

interface Members<State> {
  /** At most 100; empty until they are known. */
  readonly members: readonly Member<State>[];
  readonly count: number;
  readonly error: Error | undefined;
}

type Joined<State> = Omit<Members<State>, 'error'> & { readonly presence: Presence<State> };

const noMembers = { members: [], count: 0, presence: undefined };

/**
 * Who is in a topic, live. With a `state`, which need not be memoized, the component is a member while it is mounted.
 * Without a topic, the hook reads nothing.
 *
 * @example
 * const { members } = usePresence('rooms/lobby', { status: 'here' });
 * return members.map(({ id, author, state }) => <li key={id}>{author} is {state.status}</li>);
 */
export function usePresence<State = unknown>(topic: string | undefined, state?: State): Members<State> {
  const client = useGrapevine();
  const isMember = state !== undefined;
  const { json, error: stateError } = isMember ? encoded(state) : {};
  /** The last state that JSON can represent. */
  const latest = useRef(json === undefined ? undefined : state);
  useEffect(() => {
    if (json !== undefined) latest.current = state;
  });
  // Components that only watch the members share a store. Each member has a separate store, because each has its own
  // state.
  const memberId = useId();
  const joined = useStore<Joined<State>>(
    topic ? ['presence', topic, isMember && memberId] : undefined,
    following(async (show, signal) => {
      const open = (options: PresenceOptions<State>): Promise<Presence<State>> =>
        keepTrying(() => client.presence<State>(requireTopic(topic), { ...options, signal }), signal);
      const first = isMember ? latest.current : undefined;
      // If the state is refused, `useUpdate` reports that, and joins with the next state.
      const presence = await (first === undefined ? open({}) : open({ state: first }).catch(() => open({})));
      show({ presence, members: presence.members, count: presence.count });
      for await (const { members, count } of presence.changes()) show({ presence, members, count });
    }),
  );
  const { presence, members, count } = joined.value ?? noMembers;
  const updateError = useUpdate(presence, json);
  return { members, count, error: joined.error ?? stateError ?? updateError };
}

function encoded(state: unknown): { readonly json?: string; readonly error?: Error } {
  try {
    return { json: jsonText(state) };
  } catch (error) {
    return { error: error as Error };
  }
}

/**
 * Sends each new state, and also sends the state right after joining, because the state may have changed meanwhile.
 * Returns the error if the state was refused.
 */
function useUpdate<State>(presence: Presence<State> | undefined, json: string | undefined): Error | undefined {
  const [refusal, setRefusal] = useState<{
    readonly presence: unknown;
    readonly json: string;
    readonly error: Error;
  }>();
  useEffect(() => {
    if (presence === undefined || json === undefined) return undefined;
    const replaced = new AbortController();
    keepTrying(() => presence.update(JSON.parse(json)), replaced.signal).then(
      () => setRefusal(undefined),
      (error: Error) => {
        if (!replaced.signal.aborted) setRefusal({ presence, json, error });
      },
    );
    return () => replaced.abort();
  }, [presence, json]);
  return refusal?.presence === presence && refusal?.json === json ? refusal?.error : undefined;
}
