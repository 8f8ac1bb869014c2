import { limits } from '@grapevine/shared/contracts/limits.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import { trueWallMs } from '../../node-clock.ts';
import type { Ledger, Sent } from '../model/ledger.ts';
import { service, type World } from '../world.ts';

type Draft = Pick<Sent, 'topic' | 'body' | 'key'>;

/** Publishes a batch once, followed by `others` that the ledger does not know. Returns whether it was acknowledged. */
export async function publish(world: World, batch: readonly Sent[], others: readonly Draft[] = []): Promise<boolean> {
  const [hasKeys, acks] = [world.random.float() < 0.8, drawAcks(world)];
  const messages = batch.map(({ topic, body, key, headers }) => ({
    topic,
    body,
    key,
    headers,
    idempotencyKey: hasKeys ? body : undefined,
  }));
  for (const sent of batch) sent.acks = acks;
  const what = `publish ${batch.map(({ body }) => body).join(' ')}`;
  const startedMs = world.time.nowMs;
  const request = { messages: [...messages, ...others], acks, timeoutMs: 2_000 };
  const outcome = await world.call(what, (bff) => bff.publish(service, request), ['QUEUE_FULL']);
  if (typeof outcome === 'string') return false;
  const { results, token } = outcome;
  for (const [i, { id, origin, seq, heldBy }] of results.entries()) {
    const sent = batch[i];
    if (sent === undefined) continue;
    sent.acknowledged = { id, origin, seq, heldBy, token, startedMs, endedMs: world.time.nowMs };
    sent.ids.add(id);
  }
  const node = world.nodes.find(({ origins }) => origins.has(results[0]?.origin ?? ''));
  world.story.note(
    'call',
    `${what}: stored at ${node?.name} as ${results[0]?.id.slice(0, 6)}, held by ${results[0]?.heldBy}`,
  );
  const contradictedMs = node?.contradictedSinceMs ?? Number.POSITIVE_INFINITY;
  const stored = results.filter(({ duplicate }) => !duplicate);
  const isTooLate = stored.length > 0 && startedMs > contradictedMs + 1_000;
  world.story.expect(!isTooLate, 'a node with a wrong clock refuses publishes', what, what);
  const isMisdated = stored.some(({ hlc, heldBy }) => heldBy > 1 && hlcHexMs(hlc) < trueWallMs(startedMs) - 32_000);
  world.story.expect(!isMisdated || startedMs < contradictedMs, 'no copy contradicts an acknowledged date', what, what);
  return true;
}

/**
 * Publishes a batch. Sometimes the caller then takes one of its messages back at once, and mostly so if a fault has
 * struck meanwhile, because another copy may then still be on its way.
 */
export async function publishAndRegret(
  world: World,
  batch: readonly Sent[],
  takeBack: (sent: Sent) => Promise<void>,
): Promise<void> {
  const startedMs = world.time.nowMs;
  if (!(await publish(world, batch))) return;
  const chance = world.struckMs >= startedMs ? 0.6 : 0.1;
  if (world.random.float() < chance) await takeBack(world.pick(batch));
}

/** Most callers ask for one or two copies. The others ask for any legal number, which the cluster may never reach. */
function drawAcks({ random, nodes }: World): number {
  if (random.float() < 0.95) return Math.min(nodes.length, 1 + random.below(2));
  return 1 + random.below(random.float() < 0.5 ? nodes.length : limits.acks);
}

/** Returns one of the last messages of a topic that were acknowledged. */
export function recentIn(world: World, ledger: Ledger, topic: string, count: number): Sent | undefined {
  const recent = ledger
    .in(topic)
    .slice(-count)
    .filter(({ acknowledged }) => acknowledged !== undefined);
  return recent.length === 0 ? undefined : world.pick(recent);
}
