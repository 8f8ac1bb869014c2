import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import type { OtherSystem } from './other-system.ts';

const [published, copied] = ['orders/eu', 'copies/eu'];
const batch = 100;
/**
 * Messages that are published but not back yet, at most, so that the kills happen during the work and not before it.
 */
const maxOpen = 10_000;
/** Longest time without progress, on a busy machine. */
const progressMs = 120_000;
const startMs = 60_000;
/** Longest time for one message on average. */
const slowestMs = 50;

export interface BridgeRunOptions {
  readonly startSystem: () => Promise<OtherSystem>;
  readonly messages: number;
  /** Kills of the bridge, of the other system and of the node, in turn. */
  readonly kills: number;
  readonly print: (line: string) => void;
}

/**
 * Copies messages to another system and back to another topic, while the bridge, that system and the node are killed.
 * Every message must arrive once at both places, those with the same key in their order.
 */
export async function runBridge({ startSystem, messages, kills, print }: BridgeRunOptions): Promise<void> {
  const startedMs = performance.now();
  const note = (what: string): void =>
    print(`${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(7)} s  ${what}`);
  await using resources = new AsyncDisposableStack();
  const system = resources.use(await startSystem());
  const { path: dataDir } = resources.use(await temporaryFolder());
  const routes = {
    there: { direction: 'out', topics: ['orders/*'], start: 'all', ...system.settings },
    back: { direction: 'in', topic: copied, start: 'all', ...system.settings },
  };
  const environment = { GRAPEVINE_BRIDGE__ROUTES: JSON.stringify(routes) };
  const cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, environment }), stopCluster);
  const grapevine = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  resources.defer(() => grapevine.close());
  const { consistencyToken: since } = await grapevine.messages(copied, { last: 1 });
  note('the cluster is ready');

  let isOver = false;
  const back = (): Promise<number> => until('the cluster responds', () => countIn(cluster, copied), progressMs);
  const breaking = (async () => {
    for (let i = 1; i <= kills && !isOver; i++) {
      const goal = (messages * i) / (kills + 1);
      await until(
        `${Math.round(goal)} messages are back`,
        async () => isOver || (await back()) >= goal,
        startMs + messages * slowestMs,
      );
      if (isOver) return;
      const victim = ['bridge', system.name, 'node-1'][(i - 1) % 3] ?? 'bridge';
      note(`kill ${victim}`);
      if (victim === system.name) {
        await system.kill();
        await system.restart();
      } else await cluster.killAndAwait(victim);
    }
  })();
  breaking.catch(() => undefined);
  await publishAll(grapevine, messages, back);
  note(`${messages} messages are published`);
  for (let before = -1; ;) {
    const now = await back();
    if (now >= messages) break;
    assert.ok(now > before, `no message came back for ${progressMs} ms; ${now} are there`);
    before = now;
    await until('more messages are back', async () => (await back()) > now, progressMs).catch(() => undefined);
  }
  const seconds = (performance.now() - startedMs) / 1_000;
  note(`all are back`);
  await breaking;
  isOver = true;
  check(system.name, await system.bodies(), messages);
  check('the topic', await inTopic(grapevine, since, messages), messages);
  assert.equal(await back(), messages, 'messages in the topic');
  note(`both places have each message once, in order for each key; ${Math.round(messages / seconds)} per second`);
}

/** Each message names its key and its number among those with this key. */
const keys = 1_000;
const bodyOf = (i: number): string => `${i % keys}:${Math.floor(i / keys)}`;

/** Publishers at the same time. Each has its own keys, so that the messages of a key are published in order. */
const publishers = keys / batch;

async function publishAll(grapevine: Grapevine, count: number, back: () => Promise<number>): Promise<void> {
  await Promise.all(Array.from({ length: publishers }, (_, i) => publishFrom(i * batch, grapevine, count, back)));
}

async function publishFrom(
  first: number,
  grapevine: Grapevine,
  count: number,
  back: () => Promise<number>,
): Promise<void> {
  for (let sent = first; sent < count; sent += keys) {
    const items = Array.from({ length: Math.min(batch, count - sent) }, (_, i) => {
      const body = bodyOf(sent + i);
      return { topic: published, body, key: `key ${(sent + i) % keys}`, idempotencyKey: body };
    });
    await until(
      'the cluster accepts messages',
      async () => {
        const results = await grapevine.publishAll(items);
        return results.every(({ error }) => error === undefined);
      },
      progressMs,
    );
    while (sent - (await back()) > maxOpen) await delay(100);
  }
}

function check(place: string, bodies: readonly string[], count: number): void {
  const next = new Map<string, number>();
  for (const body of bodies) {
    const [key = '', number] = body.split(':');
    const expected = next.get(key) ?? 0;
    assert.equal(Number(number), expected, `${place}: key ${key} has message ${number} where ${expected} is expected`);
    next.set(key, expected + 1);
  }
  assert.equal(bodies.length, count, place);
}

async function countIn(cluster: Cluster, topic: string): Promise<number> {
  const authorization = `Bearer ${cluster.tokens.operator}`;
  const response = await fetch(`${cluster.gateway}/mobile/v1/topics?limit=100`, { headers: { authorization } });
  const { items } = (await response.json()) as { items: readonly { name: string; count: number }[] };
  return items.find(({ name }) => name === topic)?.count ?? 0;
}

/** Reads the copies from the beginning: `since` is from before the first one. */
async function inTopic(grapevine: Grapevine, since: string, count: number): Promise<string[]> {
  const bodies: string[] = [];
  for await (const { body } of grapevine.subscribe<string>(copied, { since })) {
    bodies.push(body);
    if (bodies.length === count) break;
  }
  return bodies;
}
