import assert from 'node:assert/strict';
import type { LocalEntry } from '@grapevine/cluster-node/log/archived-record.ts';
import type { CheckedSegment } from '@grapevine/cluster-node/store/log-store.ts';
import type { MessageFilter } from '@grapevine/cluster-node/views/reading/message-filter.ts';
import { type ReadableViews, readableViews } from '@grapevine/cluster-node/views/reading/readable-views.ts';
import type { StoredEntry } from '@grapevine/cluster-node/views/stored-entry.ts';
import type { Page, PageQuery } from '@grapevine/cluster-node/views/topic-pages.ts';
import type { Views } from '@grapevine/cluster-node/views/views.ts';
import type { TopicPosition } from '@grapevine/shared/contracts/positions/cursor.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { everyTopic, TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { hlcMs, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { keyOwner } from '../fixtures/key-owner.ts';

interface ModelMessage {
  readonly id: string;
  readonly entry: LocalEntry;
}

/** A simple model of the views, computed from all entries at once. */
export class ViewsModel {
  readonly #segments: readonly CheckedSegment[];
  /** Entries with a body. */
  readonly #all: readonly ModelMessage[];
  /** In topic order, across all topics. */
  readonly #visible: readonly ModelMessage[];

  constructor(segments: readonly CheckedSegment[]) {
    this.#segments = segments;
    this.#all = segments.flatMap(({ entries, leafHashes }) =>
      entries.flatMap((entry, i) =>
        entry === undefined ? [] : { id: toHex(leafHashes.subarray(i * 32, (i + 1) * 32)), entry },
      ),
    );
    const sorted = [...this.#all].sort((a, b) => (orderKey(a) < orderKey(b) ? -1 : 1));
    const owned = new Set<string>();
    this.#visible = sorted.filter(({ entry }) => {
      if (entry.idempotencyKey === undefined) return true;
      const owner = JSON.stringify([entry.author, entry.idempotencyKey]);
      if (owned.has(owner)) return false;
      owned.add(owner);
      return true;
    });
  }

  /** Compares the results of all queries of `views`. */
  check(views: Views): void {
    this.#checkMessages(views);
    this.#checkTopics(views);
    for (const topic of ['x', 'x/y', 'z', 'none']) this.#checkPages(views, topic);
    for (const topic of ['x', 'none']) this.#checkFilters(views, topic);
    for (const topic of ['x', 'z', 'none']) this.#checkState(views, topic);
    for (const topics of [[], ['x'], ['x', 'z'], ['none']]) this.#checkSince(views, new Set(topics));
    for (const patterns of [['x'], ['x/*', 'z'], ['none']]) this.#checkAccess(views, new TopicAccess(patterns));
  }

  #checkMessages(views: Views): void {
    const sizes = new Map(this.#segments.map(({ segment }) => [segment.origin, segment.head.size]));
    assert.deepEqual([...views.vector()].sort(), [...sizes].sort());
    assert.equal(
      views.count(),
      [...sizes.values()].reduce((sum, size) => sum + size, 0),
    );
    this.#checkErased(views);
    for (const { id, entry } of this.#all) {
      const { origin, seq, author, idempotencyKey } = entry;
      assert.deepEqual(views.locate(id), { origin, seq });
      assert.deepEqual(summary(views.message(id)), summary({ id, entry }));
      assert.deepEqual(summary(views.entry(origin, seq)), summary({ id, entry }));
      if (idempotencyKey === undefined) continue;
      const owner = this.#visible.find(
        (message) => message.entry.author === author && message.entry.idempotencyKey === idempotencyKey,
      );
      assert.equal(keyOwner(views, author, idempotencyKey)?.id, owner?.id);
    }
  }

  #checkErased(views: Views): void {
    for (const { segment, entries, leafHashes } of this.#segments) {
      for (const [i, entry] of entries.entries()) {
        if (entry !== undefined) continue;
        const [origin, seq] = [segment.origin, segment.firstSeq + i];
        const id = toHex(leafHashes.subarray(i * 32, (i + 1) * 32));
        assert.deepEqual(views.locate(id), { origin, seq });
        assert.equal(views.message(id), undefined);
        assert.equal(views.entry(origin, seq), undefined);
      }
    }
  }

  #checkTopics(views: Views): void {
    const byTopic = Map.groupBy(this.#visible, ({ entry }) => entry.topic);
    const expected = [...byTopic.keys()].sort().map((name) => {
      const messages = byTopic.get(name) ?? [];
      const sum = messages.reduce((total, { id }) => total + BigInt(`0x${id}`), 0n);
      return {
        name,
        count: messages.length,
        digest: BigInt.asUintN(256, sum).toString(16).padStart(64, '0'),
        lastHlc: hlcToHex(messages.at(-1)?.entry.hlc ?? 0n),
      };
    });
    assert.deepEqual(views.topics(100), expected);
    for (const topic of expected) assert.deepEqual(views.topic(topic.name), topic);
  }

  /** Compares complete reads in both directions at several page sizes, and ranges between positions. */
  #checkPages(views: Views, topic: string): void {
    const ids = this.#visible.filter(({ entry }) => entry.topic === topic).map(({ id }) => id);
    const positions = this.#visible.filter(({ entry }) => entry.topic === topic).map(positionOf);
    for (const limit of [1, 3, 100]) {
      assert.deepEqual(readForward(views, topic, limit), ids);
      assert.deepEqual(readBackward(views, topic, limit), ids);
    }
    for (const [i, after] of positions.entries()) {
      const j = Math.min(positions.length - 1, i + 4 - (i % 3));
      const before = positions[j];
      if (before === undefined) continue;
      for (const direction of ['forward', 'backward'] as const) {
        const page = views.page({ topic, limit: 2, direction, after, before });
        const between = ids.slice(i + 1, j);
        const expected = direction === 'forward' ? between.slice(0, 2) : between.slice(-2);
        assert.deepEqual(idsOf(page), expected);
        // An empty page is between its bounds: the entry after the lower one comes next.
        const last = expected.length === 0 ? i : ids.indexOf(expected.at(-1) ?? '');
        const first = expected.length === 0 ? j : ids.indexOf(expected[0] ?? '');
        const hasMore = between.length > expected.length;
        assert.equal(page.hasNext, direction === 'forward' ? hasMore : last < ids.length - 1, 'hasNext');
        assert.equal(page.hasPrevious, direction === 'backward' ? hasMore : first > 0, 'hasPrevious');
      }
    }
  }

  /** Compares filters by author, key and time, in both directions, separately and combined. */
  #checkFilters(views: Views, topic: string): void {
    const messages = this.#visible.filter(({ entry }) => entry.topic === topic);
    const times = messages.map(({ entry }) => hlcMs(entry.hlc));
    const [fromMs, untilMs] = [times[Math.floor(times.length / 4)], times[Math.floor((3 * times.length) / 4)]];
    const filters: MessageFilter[] = [{ author: 'ann' }, { author: 'nobody' }, { fromMs }, { untilMs }];
    filters.push({ fromMs, untilMs }, { author: 'bob', fromMs, untilMs }, { key: messages[0]?.entry.key ?? 'none' });
    for (const filter of filters) {
      const fits = ({ entry }: ModelMessage): boolean =>
        entry.author === (filter.author ?? entry.author) &&
        entry.key === (filter.key ?? entry.key) &&
        hlcMs(entry.hlc) >= (filter.fromMs ?? 0) &&
        hlcMs(entry.hlc) < (filter.untilMs ?? 2 ** 48);
      const expected = messages.filter(fits).map(({ id }) => id);
      assert.deepEqual(readForward(views, topic, 3, { filter }), expected);
      assert.deepEqual(readBackward(views, topic, 3, { filter }), expected);
    }
  }

  /** Compares the newest message of each key, in both directions. A key ends with an empty body. */
  #checkState(views: Views, topic: string): void {
    const newest = new Map<string, ModelMessage>();
    for (const message of this.#visible) {
      const { key } = message.entry;
      if (message.entry.topic === topic && key !== undefined) newest.set(key, message);
    }
    const expected = this.#visible.filter(
      (message) => message.entry.body?.length !== 0 && newest.get(message.entry.key ?? '') === message,
    );
    const ids = expected.map(({ id }) => id);
    for (const limit of [1, 100]) {
      assert.deepEqual(readForward(views, topic, limit, { newestPerKey: true }), ids);
      assert.deepEqual(readBackward(views, topic, limit, { newestPerKey: true }), ids);
    }
    const changes = views.stateSince(new Map(), new Set([topic]), 1000).items.map(({ id }) => id);
    assert.deepEqual(changes.sort(), Array.from(newest.values(), ({ id }) => id).sort());
    for (const [key, { id, entry }] of newest) {
      const found = readForward(views, topic, 1, { newestPerKey: true, filter: { key } });
      assert.deepEqual(found, entry.body?.length === 0 ? [] : [id]);
    }
  }

  /** Compares what a caller sees that may read only some topics. */
  #checkAccess(views: Views, access: TopicAccess): void {
    const readable = readableViews(views, access);
    assert.deepEqual(
      readable.topics(100),
      views.topics(100).filter(({ name }) => access.allows(name)),
    );
    for (const { id, entry } of this.#visible) {
      assert.equal(readable.message(id)?.id, access.allows(entry.topic) ? id : undefined);
    }
    for (const topics of [[], ['x', 'z']]) this.#checkSince(readable, new Set(topics), access);
  }

  #checkSince(views: ReadableViews, topics: ReadonlySet<string>, access = everyTopic): void {
    const wanted = this.#visible.filter(
      ({ entry: { topic } }) => (topics.size === 0 || topics.has(topic)) && access.allows(topic),
    );
    for (const limit of [1, 4, 1000]) {
      let vector: ReadonlyMap<string, number> = new Map([['ab'.repeat(16), 7]]);
      const seen: StoredEntry[] = [];
      for (let more = true; more;) {
        const batch = views.since(vector, topics, limit);
        assert.ok(batch.items.length <= limit);
        seen.push(...batch.items);
        ({ vector, more } = batch);
      }
      assert.deepEqual(seen.map(({ id }) => id).sort(), wanted.map(({ id }) => id).sort());
      assert.deepEqual(vector, new Map([['ab'.repeat(16), 7], ...views.vector()]));
      for (const messages of Map.groupBy(seen, ({ entry }) => entry.origin).values()) {
        const seqs = messages.map(({ entry }) => entry.seq);
        assert.deepEqual(
          seqs,
          [...seqs].sort((a, b) => a - b),
        );
      }
    }
  }
}

function orderKey({ entry }: ModelMessage): string {
  return hlcToHex(entry.hlc) + entry.origin + String(entry.seq).padStart(16, '0');
}

function positionOf({ entry }: { readonly entry: LocalEntry }): TopicPosition {
  return { hlc: hlcToHex(entry.hlc), origin: entry.origin, seq: entry.seq };
}

type Selection = Pick<PageQuery, 'filter' | 'newestPerKey'>;

function readForward(views: Views, topic: string, limit: number, selection: Selection = {}): string[] {
  const ids: string[] = [];
  for (let after: TopicPosition | undefined; ;) {
    const page = views.page({
      topic,
      limit,
      direction: 'forward',
      ...selection,
      ...(after === undefined ? {} : { after }),
    });
    assert.equal(page.hasPrevious, ids.length > 0);
    ids.push(...idsOf(page));
    const last = page.items.at(-1);
    if (!page.hasNext || last === undefined) return ids;
    after = positionOf(last);
  }
}

function readBackward(views: Views, topic: string, limit: number, selection: Selection = {}): string[] {
  const ids: string[] = [];
  for (let before: TopicPosition | undefined; ;) {
    const page = views.page({
      topic,
      limit,
      direction: 'backward',
      ...selection,
      ...(before === undefined ? {} : { before }),
    });
    assert.equal(page.hasNext, ids.length > 0);
    ids.unshift(...idsOf(page));
    const first = page.items[0];
    if (!page.hasPrevious || first === undefined) return ids;
    before = positionOf(first);
  }
}

function idsOf(page: Page): string[] {
  return page.items.map(({ id }) => id);
}

function summary(stored: StoredEntry | undefined): unknown {
  if (stored === undefined) return undefined;
  return {
    id: stored.id,
    ...stored.entry,
    body: toHex(stored.entry.body ?? new Uint8Array(0)),
    hlc: hlcToHex(stored.entry.hlc),
  };
}
