import type { ClusterClient } from '@grapevine/shared/bff/cluster-client/cluster-client.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { splitCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { trueWallMs } from '../../node-clock.ts';
import type { Ledger, Sent } from '../model/ledger.ts';
import { maxAgeMs, topics } from '../setting.ts';
import { service, type World } from '../world.ts';
import { type StartActivity, several } from './activity.ts';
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
  // Only complete blocks of 256 entries are archived or pruned. Without those, fewer messages make the run cheaper.
  const publishers = world.setting.hasArchive || world.setting.prunes ? world.pick([1, 1, 3]) : 1;
  return {
    run: () =>
      Promise.all([
        several(publishers, () => world.repeat(500, publishSome)),
        world.repeat(500, withRecent(5, readBack)),
        world.repeat(1_000, withRecent(1_000, readBack)),
        world.repeat(2_000, withRecent(200, erase)),
      ]),
    unfinished: () => overdueMessage(world),
    async check() {
      for (const topic of Object.values(topics).flat()) await checkTopic(world, ledger, topic);
    },
  };
};

/** "A read with a consistency token includes everything that the token covers, or fails with `NOT_YET`." */
async function readBack(world: World, ledger: Ledger, sent: Sent): Promise<void> {
  const { body, acknowledged, erased } = sent;
  if (acknowledged === undefined) return;
  const read = (bff: ClusterClient) => bff.message(service, acknowledged.id, (erased ?? acknowledged).token);
  const found = await world.call(`read ${body}`, read, ['ERASED']);
  if (found === 'failed') return;
  const isThere = typeof found === 'object';
  if (isThere) ledger.seen(found, 'a reader');
  const mayLack = !ledger.isKept(sent) || world.excuses.readsMayLack;
  world.story.expect(isThere || mayLack, 'a read includes what its token covers', `${body} is ${found}`, body);
  world.story.expect(!isThere || erased === undefined, 'nothing erased returns', `a reader got ${body}`, body);
}

async function erase(world: World, _ledger: Ledger, sent: Sent): Promise<void> {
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

/** "A node normally erases a message a second or two after it has expired." */
async function overdueMessage(world: World): Promise<string | undefined> {
  if (!world.setting.hasRetention) return undefined;
  const dueMs = trueWallMs(world.time.nowMs) - maxAgeMs - 5_000;
  for (const { name } of world.nodes) {
    const [oldest] = await readAll(world, name, 'readPage', topics.expiring[0]);
    if (oldest !== undefined && hlcMs(BigInt(`0x${oldest.hlc}`)) < dueMs) return `${oldest.body} is still at ${name}`;
  }
  return undefined;
}

/** "All nodes list the messages of a topic in the same order", and their states and counts agree with that list. */
async function checkTopic(world: World, ledger: Ledger, topic: string): Promise<void> {
  const { story, operator } = world;
  const isChanging = world.setting.hasRetention && !/^(log|jobs)\//.test(topic);
  const lists = new Set<string>();
  for (const { name: node } of world.nodes) {
    const all = await readAll(world, node, 'readPage', topic);
    ledger.checkWhole(topic, all, node);
    lists.add(all.map(({ id }) => id).join());
    const newest = new Map(all.flatMap(({ key, id }) => (key === null ? [] : [[key, id] as const])));
    if (newest.size > 0) {
      const state = await readAll(world, node, 'readState', topic);
      const isRight = state.length === newest.size && state.every(({ key, id }) => newest.get(key ?? '') === id);
      story.expect(isRight, 'a state has the newest message of each key', `${topic} at ${node}`);
    }
    if (isChanging || all.length === 0) continue;
    const { count, exact } = await operator.callAt(service, node, 'countMessages', { topic });
    const found = `${node} counts ${count} of ${all.length} in ${topic}`;
    story.expect(exact ? count === all.length : count <= all.length, 'counts are exact when they say so', found);
  }
  story.expect(isChanging || lists.size === 1, 'all nodes show the same messages', `they differ in ${topic}`);
}

export async function readAll(world: World, node: string, name: 'readPage' | 'readState', topic: string) {
  const all: Message[] = [];
  for (let after: string | undefined, hasNext = true; hasNext; ) {
    const read = (bff: ClusterClient) => bff.callAt(service, node, name, { topic, limit: 100, after });
    const page = await world.call(`read ${topic} at ${node}`, read, ['NOT_FOUND'], world.operator);
    world.story.expect(
      page !== 'failed',
      'a cluster at rest serves every read',
      `${topic} at ${node}`,
      `read ${topic}`,
    );
    if (typeof page === 'string') break;
    all.push(...page.items);
    [after, hasNext] = [page.end && splitCursor(page.end).position, page.hasNext];
  }
  return all;
}
