import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import type { Ledger, Sent } from '../model/ledger.ts';
import { maxAgeMs, topics } from '../setting.ts';
import { service, type World } from '../world.ts';
import type { StartActivity } from './activity.ts';
import { publish, publishAndRegret, recentIn } from './publish.ts';

const plainTopics = [...topics.kept, ...topics.expiring, ...topics.states];

const otherService = { identity: { ...service.identity, subject: 'other-app' } };

/** Callers that publish, read their own writes, and erase. */
export const messages: StartActivity = (world, ledger) => {
  const publishSome = (): Promise<unknown> => {
    const topic = world.pick(plainTopics);
    const keyOf = (): string | undefined => (topic.startsWith('state/') ? `k${world.random.below(5)}` : undefined);
    const batch = Array.from({ length: world.pick([1, 1, 3, 12]) }, () => ledger.add(topic, keyOf()));
    if (topic.startsWith('state/')) return publish(world, batch);
    return publishAndRegret(world, batch, async (sent) => {
      await erase(world, ledger, sent);
      if (world.random.float() < 0.3) await reuseKey(world, ledger, sent);
    });
  };
  const withRecent = (count: number, act: (world: World, ledger: Ledger, sent: Sent) => Promise<void>) => async () => {
    const sent = recentIn(world, ledger, world.pick([...topics.kept, ...topics.expiring]), count);
    if (sent !== undefined) await act(world, ledger, sent);
  };
  return {
    run: () =>
      Promise.all([
        world.repeat(400, publishSome),
        world.repeat(500, withRecent(5, readBack)),
        world.repeat(1_000, withRecent(1_000, readBack)),
        world.repeat(2_000, withRecent(200, erase)),
        world.repeat(1_500, () => listAfterErasure(world, ledger, world.pick(topics.kept))),
      ]),
  };
};

/** "A read with a consistency token includes everything that the token covers, or fails with `NOT_YET`." */
export async function readBack(world: World, ledger: Ledger, sent: Sent): Promise<void> {
  const { body, acknowledged, erased } = sent;
  if (acknowledged === undefined) return;
  const read = (bff: ClusterClient) => bff.message(service, acknowledged.id, (erased ?? acknowledged).token);
  const found = await world.call(`read ${body}`, read, ['ERASED']);
  if (found === 'failed') return;
  const isThere = typeof found === 'object';
  if (isThere) ledger.seen(found, 'a reader');
  const mayLack = !ledger.isKept(sent) || world.excuses.readsMayLack;
  world.story.expect(isThere || mayLack, 'a read includes what its token covers', `${body} is ${found}`, body);
  if (isThere && erased !== undefined) expectExcuse(world, sent, found);
}

/** A page that is read with the token of an erasure has no copy of the message, not even one that has just arrived. */
async function listAfterErasure(world: World, ledger: Ledger, topic: string): Promise<void> {
  const recent = ledger
    .in(topic)
    .filter(({ erased }) => erased !== undefined)
    .slice(-5);
  if (recent.length === 0) return;
  const sent = world.pick(recent);
  const request = { limit: 100, direction: 'backward', consistency: sent.erased?.token } as const;
  const list = (bff: ClusterClient) => bff.messages(service, topic, request);
  const page = await world.call(`list ${topic} without ${sent.body}`, list, ['NOT_FOUND']);
  const copy = typeof page === 'object' ? page.items.find(({ body }) => body === sent.body) : undefined;
  if (copy !== undefined) expectExcuse(world, sent, copy);
}

/** A read with the token of its erasure has returned a copy of a message. */
function expectExcuse(world: World, { body, topic, startedMs, erased }: Sent, copy: Message): void {
  const stale = world.excuses.nodesThatMissed(copy, erased?.token ?? '');
  const isOverdue = stale.some(({ name }) => world.story.tell(true).includes(`${name}: serving all reads again`));
  // The comparison leaves expired messages to retention.
  const expires = world.setting.hasRetention && topics.expiring.some((name) => name === topic);
  const awaitsRetention = stale.length > 0 && expires && world.time.nowMs - startedMs > maxAgeMs;
  const mayReturn = world.excuses.had('fork') || isOverdue || awaitsRetention;
  world.story.expect(mayReturn, 'nothing erased returns', `a reader got ${body}`, body);
}

export async function erase(world: World, _ledger: Ledger, sent: Sent): Promise<void> {
  const { body, acknowledged } = sent;
  if (acknowledged === undefined || sent.isBeingErased === true) return;
  sent.isBeingErased = true;
  const startedMs = world.time.nowMs;
  const acks = Math.min(world.nodes.length, 2);
  const request = { ids: [acknowledged.id], consistency: acknowledged.token, acks, timeoutMs: 2_000 };
  const outcome = await world.call(`erase ${body}`, (bff) => bff.erase(service, request), ['NOT_FOUND']);
  if (typeof outcome !== 'object') return;
  sent.erased = { ...outcome, startedMs, vectors: world.nodes.map(({ disk }) => disk.vector()) };
  world.story.note('call', `erase ${body}: held by ${outcome.heldBy}`);
}

/** The same idempotency key of another author is another message, which the erasure must spare. */
async function reuseKey(world: World, ledger: Ledger, { topic, body: idempotencyKey }: Sent): Promise<void> {
  const sent = ledger.add(topic);
  const { body, startedMs } = sent;
  const request = { messages: [{ topic, body, idempotencyKey }] };
  const what = `publish ${body} with the idempotency key of ${idempotencyKey}`;
  const outcome = await world.call(what, (bff) => bff.publish(otherService, request));
  const [result] = outcome === 'failed' ? [] : outcome.results;
  if (outcome === 'failed' || result === undefined) return;
  sent.acknowledged = { ...result, token: outcome.token, startedMs, endedMs: world.time.nowMs };
}
