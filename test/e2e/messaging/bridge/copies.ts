import type { Grapevine } from '@grapevine/client/connect.ts';
import { until } from '../../../fixtures/until.ts';

/** Routes start their processes for expressions first, which takes long on a busy machine. */
const deadlineMs = 60_000;

/** Waits until a topic has at least `count` messages, and returns all. */
export function messagesIn(client: Grapevine, topic: string, count: number) {
  const enough = async () => {
    const { messages } = await client.messages(topic, { first: 100 });
    return messages.length >= count && messages;
  };
  return until(`${topic} has ${count} messages`, enough, deadlineMs);
}

export async function bodiesIn(client: Grapevine, topic: string, count: number): Promise<unknown[]> {
  return (await messagesIn(client, topic, count)).map(({ body }) => body);
}
