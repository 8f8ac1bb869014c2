import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Ledger, Sent } from '../model/ledger.ts';
import { topics } from '../setting.ts';
import { service, type World } from '../world.ts';
import type { StartActivity } from './activity.ts';
import { publish, recentIn } from './publish.ts';

const plainTopics = [...topics.kept, ...topics.expiring, ...topics.states];

/** Callers that publish, read their own writes, and erase. */
export const messages: StartActivity = (world, ledger) => {
  const publishSome = (): Promise<unknown> => {
    const topic = world.pick(plainTopics);
    const keyOf = (): string | undefined => (topic.startsWith('state/') ? `k${world.random.below(5)}` : undefined);
    return publish(
      world,
      Array.from({ length: world.pick([1, 1, 3, 12]) }, () => ledger.add(topic, keyOf())),
    );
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
  if (!isThere || erased === undefined) return;
  const stale = world.excuses.nodesThatMissed(acknowledged, erased.token);
  const isOverdue = stale.some(({ name }) => world.story.tell(true).includes(`${name}: serving all reads again`));
  const mayReturn = world.excuses.had('fork') || isOverdue;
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
  sent.erased = { ...outcome, startedMs };
  world.story.note('call', `erase ${body}: held by ${outcome.heldBy}`);
}
