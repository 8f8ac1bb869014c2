import type { NodeHost } from '../machine/node-host.ts';
import type { World } from '../world.ts';

/** Callers are busy for this long after a stir, in milliseconds. */
const maxWaitMs = 2_500;

/**
 * Resolves with the first of these nodes that begins to store a publish with idempotency keys, at some moment before
 * its response. A fault that begins then often makes the BFF store a second copy at another node. Resolves with
 * undefined if no such publish comes.
 */
export async function strikeAtPublish(world: World, nodes: readonly NodeHost[]): Promise<NodeHost | undefined> {
  const { time, random, publishWatchers } = world;
  const publishing = Promise.withResolvers<NodeHost>();
  const watch = (name: string): void => {
    const node = nodes.find((one) => one.name === name);
    if (node !== undefined) publishing.resolve(node);
  };
  publishWatchers.add(watch);
  const node = await Promise.race([publishing.promise, time.sleep(maxWaitMs).then(() => undefined)]);
  publishWatchers.delete(watch);
  if (node === undefined) return undefined;
  await time.sleep(random.float());
  world.struckMs = time.nowMs;
  return node;
}
