import { useCallback } from 'react';
import type { MessageCount } from '../connect.ts';
import { pause } from '../transport/retry.ts';
import { keepTrying } from './keep-trying.ts';
import { useGrapevine } from './provider.ts';
import { type Follow, useLive } from './use-live.ts';

/** Shortest time between two counts, in milliseconds, so that busy topics do not use up the rate limit. */
const intervalMs = 1_000;

/** How many messages of a topic follow `since`, such as the `position` of `useMessages`; all without it. Live, and 0 until it is known. */
export function useCount(topic: string, since?: string): MessageCount & { readonly error: Error | undefined } {
  const client = useGrapevine();
  const follow = useCallback<Follow<MessageCount>>(
    async (show, signal) => {
      const changes = [client.subscribe(topic, { signal }), client.erasures(topic, { signal })];
      let isStale = true;
      let wake = (): void => undefined;
      const watch = async (events: AsyncIterable<unknown>): Promise<void> => {
        for await (const _event of events) {
          isStale = true;
          wake();
        }
      };
      const count = async (): Promise<void> => {
        await Promise.all(changes.map(({ ready }) => ready));
        for (; ; await pause(intervalMs, signal)) {
          if (!isStale) {
            await new Promise<void>((resolve) => {
              wake = resolve;
            });
          }
          isStale = false;
          show(await keepTrying(() => client.count(topic, { since, signal }), signal));
        }
      };
      await Promise.all([count(), ...changes.map(watch)]);
    },
    [client, topic, since],
  );
  const { value = { count: 0, exact: true }, error } = useLive(follow);
  return { ...value, error };
}
