import { useMemo } from 'react';
import { useGrapevine } from './provider.ts';
import { followUnread, type UnreadCount, type UnreadOptions } from './unread-count.ts';
import { useLive } from './use-live.ts';

/** How many new messages others have written in a topic, without edits and deleted messages. Live, and 0 until it is known. */
export function useUnread(
  topic: string,
  { since, reader }: UnreadOptions = {},
): UnreadCount & { readonly error: Error | undefined } {
  const client = useGrapevine();
  const follow = useMemo(() => followUnread(client, topic, { since, reader }), [client, topic, since, reader]);
  const { value = { count: 0, exact: true }, error } = useLive(follow);
  return { ...value, error };
}
