import type { Grapevine } from '@grapevine/client/connect.ts';

/** The topic that holds the cluster's name. No route's topic can be equal to it: route names have no underscore. */
const topic = 'bridge/_cluster';
const key = 'name';
const dayMs = 86_400_000;
/**
 * How often `clusterName` tries another idempotency key. For some minutes after a stored name has expired, its
 * idempotency key is still spent, so a publish with that key stores nothing. Each such name costs one more publish when
 * a bridge starts.
 */
const maxLostNames = 20;

/**
 * Returns the name of the cluster in the paths of messages. The name is unique and stable: the first bridge stores a
 * random name. The name is stored again from time to time, because retention may erase old messages.
 */
export async function clusterName(grapevine: Pick<Grapevine, 'messages' | 'publish'>, nowMs: number): Promise<string> {
  const read = async () => (await grapevine.messages<string>(topic, { first: 1, newestPerKey: true })).messages[0];
  let stored = await read();
  let idempotencyKey = 'bridge-cluster-name';
  for (let lost = 0; stored === undefined && lost <= maxLostNames; lost++) {
    // If two bridges start at the same moment, the first publish wins. `acks: 2` makes sure that both bridges see the
    // same winner.
    const { id } = await grapevine.publish(topic, crypto.randomUUID().slice(0, 13), { key, idempotencyKey, acks: 2 });
    stored = await read();
    // If the name has just expired, its idempotency key is still spent, and the publish stores nothing. All bridges
    // then get the expired message's id, and so choose the same next key.
    idempotencyKey = `bridge-cluster-name after ${id}`;
  }
  if (stored === undefined) throw new Error(`the topic ${topic} does not keep the name of the cluster`);
  if (nowMs - stored.createdAt.getTime() > dayMs) await grapevine.publish(topic, stored.body, { key });
  return stored.body;
}
