import type { Grapevine, Message } from '@grapevine/client/connect.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';

/**
 * Returns the newest message with a key in one of the bridge's own topics. Other keys can be left from a route of
 * another kind that had the same name.
 */
export async function readRecord<Body>(
  grapevine: Pick<Grapevine, 'messages'>,
  topic: string,
  key: string,
): Promise<Message<Body> | undefined> {
  const { messages } = await grapevine.messages<Body>(topic, { first: limits.pageSize, newestPerKey: true });
  return messages.find((message) => message.key === key);
}
