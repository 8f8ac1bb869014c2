/** What every node shows of whole topics, once the cluster has come to rest. */
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { splitCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { trueWallMs } from '../../node-clock.ts';
import { maxAgeMs, topics } from '../setting.ts';
import { service, type World } from '../world.ts';
import type { Ledger } from './ledger.ts';

/** "A node normally erases a message a second or two after it has expired." */
export async function overdueMessage(world: World): Promise<string | undefined> {
  if (!world.setting.hasRetention) return undefined;
  const dueMs = trueWallMs(world.time.nowMs) - maxAgeMs - 5_000;
  for (const { name } of world.nodes) {
    const [oldest] = await readAll(world, name, 'readPage', topics.expiring[0]);
    if (oldest !== undefined && hlcMs(BigInt(`0x${oldest.hlc}`)) < dueMs) return `${oldest.body} is still at ${name}`;
  }
  return undefined;
}

/** Returns the messages to which a wrong clock may have given a date after `atMs`, by default one in the future. */
export async function datedAhead(world: World, topic: string, atMs?: number): Promise<Message[]> {
  if (!world.excuses.had('wrong clock')) return [];
  const all = await readAll(world, world.suspect.name, 'readPage', topic);
  return all.filter(({ hlc }) => hlcMs(BigInt(`0x${hlc}`)) > trueWallMs(atMs ?? world.time.nowMs));
}

/** "All nodes list the messages of a topic in the same order", and their states and counts agree with that list. */
export async function checkTopic(world: World, ledger: Ledger, topic: string): Promise<void> {
  const { story, operator } = world;
  const isChanging = world.setting.hasRetention && !/^(log|jobs)\//.test(topic);
  const lists = new Set<string>();
  for (const { name: node } of world.nodes) {
    const all = await readAll(world, node, 'readPage', topic);
    ledger.checkWhole(topic, all, node);
    lists.add(all.map(({ id }) => id).join());
    const newest = new Map<string, string>();
    for (const { key, id, body } of all) {
      if (key !== null && body === '') newest.delete(key);
      else if (key !== null) newest.set(key, id);
    }
    if (all.some(({ key }) => key !== null)) {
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

/** "A count is exact up to 99 unread messages, and up to 1,000 messages of any kind after `since`." */
export async function checkUnread(world: World, since = encodeToken(new Map())): Promise<void> {
  const [{ name }, topic] = [world.pick(world.nodes), topics.room];
  const all: Message[] = [];
  for (let page = { token: since, more: true, items: all }; page.more; all.push(...page.items)) {
    page = await world.operator.callAt(service, name, 'sync', { topics: [topic], since: page.token, limit: 100 });
  }
  const unread = new Set<string>();
  for (const { id, key, body, author, headers } of all.sort((a, b) => (a.hlc + a.origin < b.hlc + b.origin ? -1 : 1))) {
    if (key !== null && body === '') unread.delete(key);
    else if (author !== 'bob' && headers['edit-of'] === undefined) unread.add(key ?? id);
  }
  const bob = { identity: { ...service.identity, subject: 'bob' } };
  const { count, exact } = await world.operator.callAt(bob, name, 'countUnread', { topic, since });
  const isRight = exact ? count === unread.size : count <= unread.size && (unread.size > 99 || all.length > 1_000);
  const found = `${name} counts ${count}${exact ? '' : ' or more'} of ${unread.size}, among ${all.length} messages`;
  world.story.expect(isRight, 'unread counts are exact up to their limits', found);
}

export async function readAll(world: World, node: string, name: 'readPage' | 'readState', topic: string) {
  const all: Message[] = [];
  for (let after: string | undefined, hasNext = true; hasNext;) {
    const read = (bff: ClusterClient) => bff.callAt(service, node, name, { topic, limit: 100, after });
    const readOnce = () => world.call(`read ${topic} at ${node}`, read, ['NOT_FOUND'], world.operator);
    let page = await readOnce();
    // A read can find corruption before the scrub does. The manual then says to "retry later".
    if (page === 'failed' && world.excuses.had('corruption')) page = await world.time.sleep(5_000).then(readOnce);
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
