import assert from 'node:assert/strict';
import { test } from 'node:test';
import { messageCursor, readingPlace } from '@grapevine/shared/contracts/positions/cursor.ts';
import { hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import type { StoredEntry } from '../../views/stored-entry.ts';
import type { Views } from '../../views/views.ts';
import { boundsOf, cursorsOf, progressAt } from './page-cursors.ts';

const topic = 'news';

/** A caller like a BFF. */
function boundsAfter(cursor: string | undefined, direction: 'forward' | 'backward') {
  if (cursor === undefined) return boundsOf({ direction }, '');
  const { position, watermarks } = readingPlace(cursor);
  return boundsOf({ after: position, direction }, watermarks);
}

/** Several logs that arrive at several nodes at random times, with differing clocks. */
class World {
  readonly random: SeededRandom;
  readonly nodes: readonly MemoryLogStore[];
  readonly #logs = Array.from({ length: 4 }, (_, i) => new OriginLog(`origin ${i}`));
  readonly #written: CheckedSegment[][] = this.#logs.map(() => []);
  /** Number of segments that have arrived, by node and log. */
  readonly #arrived: number[][];
  #now = startHlc;

  private constructor(seed: number, nodes: readonly MemoryLogStore[]) {
    this.random = new SeededRandom(seed);
    this.nodes = nodes;
    this.#arrived = nodes.map(() => this.#logs.map(() => 0));
  }

  static async create(seed: number): Promise<World> {
    return new World(seed, await Promise.all([1, 2, 3].map(() => MemoryLogStore.open(nodeTreeHash))));
  }

  /** The messages of the topic, with this key if there is one. */
  idsOf(key: string | undefined): string[] {
    const all = this.#written
      .flat()
      .flatMap(({ entries, leafHashes }) =>
        entries.flatMap((entry, i) =>
          entry?.topic === topic && (key === undefined || entry.key === key)
            ? [leafHashes.subarray(32 * i, 32 * (i + 1)).toHex()]
            : [],
        ),
      );
    return all.sort();
  }

  write(): void {
    const which = this.random.below(this.#logs.length);
    const [log, segments] = [this.#logs[which], this.#written[which]];
    assert.ok(log !== undefined && segments !== undefined);
    this.#now += BigInt(this.random.below(4));
    // Each clock is off by a few ticks, but never goes back.
    const earliest = (segments.at(-1)?.segment.head.hlc ?? 0n) + 1n;
    const clock = this.#now + BigInt(10 * which);
    const messages = Array.from({ length: 1 + this.random.below(4) }, () => ({
      topic: this.random.below(3) === 0 ? 'other' : topic,
      key: this.random.below(2) === 0 ? 'wanted' : undefined,
    }));
    segments.push(log.segment(messages, clock > earliest ? clock : earliest));
  }

  /** Delivers the next segment of a random log to a random node. */
  async arrive(
    node = this.random.below(this.nodes.length),
    log = this.random.below(this.#logs.length),
  ): Promise<boolean> {
    const arrived = this.#arrived[node];
    const segment = this.#written[log]?.[arrived?.[log] ?? 0];
    if (arrived === undefined || segment === undefined) return false;
    arrived[log] = (arrived[log] ?? 0) + 1;
    await this.nodes[node]?.log.commit([segment]);
    return true;
  }

  async arriveAll(): Promise<void> {
    for (const node of this.nodes.keys()) {
      for (const log of this.#logs.keys()) while (await this.arrive(node, log));
    }
  }
}

class Reader {
  readonly read: StoredEntry[] = [];
  readonly #world: World;
  readonly #key: string | undefined;
  #cursor: string | undefined;

  constructor(world: World, key: string | undefined) {
    this.#world = world;
    this.#key = key;
  }

  /** Reads a page at a random node, sometimes only a part of it. Returns whether there is more. */
  readPage(): boolean {
    const { random, nodes } = this.#world;
    const views = nodes[random.below(nodes.length)]?.log.views;
    assert.ok(views !== undefined);
    if (this.#key === undefined) this.#checkCounts(views);
    const limit = 1 + random.below(6);
    const bounds = boundsAfter(this.#cursor, 'forward');
    const page = views.page({ topic, limit, ...bounds, filter: { key: this.#key } });
    const cursors = cursorsOf(page, bounds, views.reach().clocks);
    const taken = random.below(4) === 0 ? page.items.slice(0, 1) : page.items;
    this.read.push(...taken);
    const last = taken.at(-1)?.entry;
    const lastCursor =
      last === undefined ? undefined : messageCursor(cursors, { ...last, hlc: hlcToHex(last.hlc) }, taken.length - 1);
    if (taken.length === page.items.length && last !== undefined) assert.equal(cursors.end, lastCursor);
    this.#cursor = lastCursor ?? cursors.end ?? this.#cursor;
    // Late cursors may be of messages with other keys.
    if (this.#key !== undefined) return taken.length < page.items.length || page.hasNext;
    // If a page announces more messages, there are more.
    const all = views.page({ topic, limit: 1_000, direction: 'forward' }).items.map(({ id }) => id);
    const known = new Set(this.read.concat(page.items).map(({ id }) => id));
    assert.equal(
      page.hasNext,
      all.some((id) => !known.has(id)),
    );
    return taken.length < page.items.length || page.hasNext;
  }

  /** A node counts the messages that this reader has not read, and the messages that another node is missing. */
  #checkCounts(views: Views): void {
    const { random, nodes } = this.#world;
    const idsAt = (node: Views) =>
      new Set(node.page({ topic, limit: 1_000, direction: 'forward' }).items.map(({ id }) => id));
    const other = nodes[random.below(nodes.length)].log.views;
    const lacking = idsAt(views).difference(idsAt(other));
    assert.deepEqual(views.unread(topic, other.vector()), { count: lacking.size, exact: true });
    if (this.#cursor === undefined) return;
    const unread = idsAt(views).difference(new Set(this.read.map(({ id }) => id)));
    assert.deepEqual(views.unread(topic, progressAt(this.#cursor)), { count: unread.size, exact: true });
  }
}

test('a reader gets every message once and each log in order, regardless of the order in which nodes receive them', async () => {
  let late = 0;
  for (let seed = 1; seed <= 150; seed++) {
    const world = await World.create(seed);
    const key = seed % 3 === 0 ? 'wanted' : undefined;
    const reader = new Reader(world, key);
    for (let step = 0; step < 60; step++) {
      const act = world.random.below(8);
      if (act < 2) world.write();
      else if (act < 6) await world.arrive();
      else reader.readPage();
    }
    await world.arriveAll();
    while (reader.readPage());
    const { read } = reader;
    assert.deepEqual(read.map(({ id }) => id).sort(), world.idsOf(key), `seed ${seed}`);
    for (const messages of Map.groupBy(read, ({ entry }) => entry.origin).values()) {
      assert.ok(
        messages.every(({ entry }, i) => entry.seq > (messages[i - 1]?.entry.seq ?? -1)),
        `seed ${seed}`,
      );
    }
    late += read.filter(({ entry }, i) => entry.hlc < (read[i - 1]?.entry.hlc ?? 0n)).length;
  }
  assert.ok(late > 200, `only ${late} messages were late`);
});

test('a page or a count ends early if late messages are among very many that have been read', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [busy, late] = [new OriginLog('busy'), new OriginLog('late')];
  const many = Array.from({ length: 250 }, () => ({ topic, body: '' }));
  for (let i = 0; i < 45; i++) await log.commit([busy.segment(many, startHlc + BigInt(1_000 * i))]);
  const read = (after: string | undefined, direction: 'forward' | 'backward') => {
    const bounds = boundsAfter(after, direction);
    const page = log.views.page({ topic, limit: 5, ...bounds });
    return { ...page, ...cursorsOf(page, bounds, log.views.reach().clocks) };
  };
  const newest = read(undefined, 'backward');
  await log.commit([late.segment([{ topic }], startHlc - 1n), late.segment([{ topic }], startHlc + 44_999n)]);
  assert.deepEqual(log.views.unread(topic, progressAt(newest.end)), { count: 1, exact: false });
  const [first, origins] = [read(newest.end, 'forward'), [late.id]];
  assert.deepEqual([first.items.map(({ entry }) => entry.origin), first.hasNext], [origins, true]);
  const second = read(first.end, 'forward');
  assert.deepEqual([second.items.map(({ entry }) => entry.origin), second.hasNext], [origins, false]);
  assert.deepEqual(read(second.end, 'forward').items, []);
});

test('the cursor of a reader stays the same until there is something new', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [one, other] = [new OriginLog('one'), new OriginLog('other')];
  await log.commit([one.segment([{ topic }], startHlc), other.segment([{ topic }], startHlc + 1n)]);
  const endAfter = (cursor: string | undefined): string | undefined => {
    const bounds = boundsAfter(cursor, 'forward');
    const page = log.views.page({ topic, limit: 5, ...bounds });
    return cursorsOf(page, bounds, log.views.reach().clocks).end;
  };
  const end = endAfter(undefined);
  assert.equal(endAfter(end), end);
  await log.commit([one.segment([{ topic }], startHlc + 2n)]);
  assert.notEqual(endAfter(end), end);
});

test('a count stops at 1,000 messages', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('busy');
  const many = Array.from({ length: 250 }, () => ({ topic, body: '' }));
  for (let i = 0; i < 4; i++) await log.commit([origin.segment(many)]);
  assert.deepEqual(log.views.unread(topic, new Map()), { count: 1_000, exact: true });
  await log.commit([origin.segment([{ topic }])]);
  assert.deepEqual(log.views.unread(topic, new Map()), { count: 1_000, exact: false });
  assert.deepEqual(log.views.unread(topic, new Map([[origin.id, 2]])), { count: 999, exact: true });
});
