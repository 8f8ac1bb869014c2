import { useGrapevine } from './provider.ts';
import { requireTopic } from './require-topic.ts';
import { following } from './store.ts';
import { followUnread, type UnreadCount, type UnreadOptions } from './unread-count.ts';
import { useStore } from './use-store.ts';

/**
 * How many new messages others have written in a topic, without edits and deleted messages. The count is live. It is 0
 * until it is known, and without a topic.
 *
 * @example
 * const { count, exact } = useUnread('rooms/lobby', { since: lastReadPosition, reader: 'ada' });
 * return <span>{exact ? count : `${count}+`}</span>;
 */
export function useUnread(
  topic: string | undefined,
  { since, reader }: UnreadOptions = {},
): UnreadCount & { readonly error: Error | undefined } {
  const client = useGrapevine();
  const { value = { count: 0, exact: true }, error } = useStore<UnreadCount>(
    topic ? ['unread', topic, since, reader] : undefined,
    following((show, signal) => followUnread(client, requireTopic(topic), { since, reader }, show, signal)),
  );
  return { ...value, error };
}
