import type { Grapevine } from '@grapevine/client/connect.ts';

/** The messages of bridges about themselves. Names of routes have no underscore. */
const topic = 'bridge/_cluster';
const key = 'name';
const dayMs = 86_400_000;
/** Names that can be lost within the minutes for which their idempotency keys stay spent. Each takes one start. */
const maxLostNames = 20;

/**
 * Returns the name of the cluster in the paths of messages. No other cluster has it, and it stays the same: the first
 * bridge stores a random one. It is stored again from time to time, because retention may erase old messages.
 */
export async function clusterName(grapevine: Pick<Grapevine, 'messages' | 'publish'>, nowMs: number): Promise<string> {
  const read = async () => (await grapevine.messages<string>(topic, { first: 1, newestPerKey: true })).messages[0];
  let stored = await read();
  let idempotencyKey = 'bridge-cluster-name';
  for (let lost = 0; stored === undefined && lost <= maxLostNames; lost++) {
    // Of two bridges that start at the same moment, the first one decides. Two nodes, so that both know which one that
    // is.
    const { id } = await grapevine.publish(topic, crypto.randomUUID().slice(0, 13), { key, idempotencyKey, acks: 2 });
    stored = await read();
    // The key of a name that has just expired stores nothing. All bridges get its id, and so choose the same next key.
    idempotencyKey = `bridge-cluster-name after ${id}`;
  }
  if (stored === undefined) throw new Error(`the topic ${topic} does not keep the name of the cluster`);
  if (nowMs - stored.createdAt.getTime() > dayMs) await grapevine.publish(topic, stored.body, { key });
  return stored.body;
}
