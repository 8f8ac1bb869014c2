import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import type { RetentionRule } from '@grapevine/shared/config/node-schema.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { openNodeStore } from '../node/open-node-store.ts';
import type { DataCorruption } from '../store/corruption.ts';
import { databaseDirectory } from '../store/data-directory/database-identity.ts';
import { everything as allKeys, postingKey, seqKey, topicKey } from '../store/keys.ts';
import type { LogStore } from '../store/log-store.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { encodePosting, postedBytes } from '../views/postings.ts';
import { keyOfTopic, newestKey } from '../views/state-records.ts';
import { postponedAfter } from './progress.ts';
import { Retention } from './retention.ts';
import { RetentionRules } from './rules.ts';
import type { UnfinishedWork } from './unfinished-work.ts';

function retentionOf(
  store: LogStore,
  rules: readonly RetentionRule[],
  clock = new ManualClock(),
  work?: UnfinishedWork,
) {
  const corruption: DataCorruption[] = [];
  const retention = new Retention({
    rules: new RetentionRules(rules),
    store,
    work,
    hash: nodeTreeHash,
    clock,
    logger: createLogger({ name: 'test', level: 'silent' }),
    onCorruption: (one) => corruption.push(one),
  });
  const run = async (): Promise<void> => {
    while (await retention.slice()) assert.ok(corruption.length < 100, 'retention finishes');
  };
  return { retention, corruption, run };
}

describe('rules', () => {
  const rules = new RetentionRules([
    { topics: 'a/exact', maxBytes: 5 },
    { topics: 'a/*', maxAgeSeconds: 60 },
    { topics: 'keep*' },
    { topics: '*', maxAgeSeconds: 5, maxBytes: 9 },
  ]);

  test('match exact names and prefixes, and the first match wins', () => {
    const found = ['a/exact', 'a/exactly', 'a', 'a/', 'keep', 'keeper', 'kee'].map((topic) => rules.of(topic)?.topics);
    assert.deepEqual(found, ['a/exact', 'a/*', '*', 'a/*', 'keep*', 'keep*', '*']);
    assert.equal(new RetentionRules([{ topics: 'a' }]).of('b'), undefined);
  });

  test('list their ages', () => {
    assert.deepEqual([rules.agesSeconds, rules.smallestAgeMs, rules.hasSizes], [[5, 60], 5_000, true]);
    const withKeys = new RetentionRules([
      { topics: 'a', keep: 'newest-per-key' },
      { topics: 'b', maxAgeSeconds: 90 },
    ]);
    assert.deepEqual([withKeys.agesSeconds, withKeys.smallestAgeMs, withKeys.hasKeys], [[90], 60_000, true]);
    const none = new RetentionRules([]);
    assert.deepEqual([none.agesSeconds, none.smallestAgeMs, none.hasSizes], [[], Number.POSITIVE_INFINITY, false]);
  });
});

test('dead letters with one key replace each other only if a rule names their topic', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const topics = ['bridge/orders', 'bridge/orders.dead', 'mails.dead'];
  for (const topic of [...topics, ...topics]) await log.commit([origin.segment([{ topic, key: 'k' }])]);
  const rules = ['bridge/*', 'mails.dead'].map((topics) => ({ topics, keep: 'newest-per-key' }));
  await retentionOf(log, rules, new ManualClock(1_800_000_000_000)).run();
  assert.deepEqual(
    topics.map((topic) => log.views.topic(topic)?.count),
    [1, 2, 1],
  );
});

test('a backlog is reported until its end, and the next one is counted from zero', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const reports = [];
  const retention = new Retention({
    rules: new RetentionRules([{ topics: '*', maxAgeSeconds: 1 }]),
    store: log,
    hash: nodeTreeHash,
    clock: new ManualClock(1_800_000_000_000),
    onCorruption: assert.ifError,
    onProgress: (progress) => reports.push(progress),
  });
  for (const round of [1, 2]) {
    for (let i = 0; i < 25; i++) await log.commit([origin.segment(Array.from({ length: 200 }, () => ({})))]);
    while ((await retention.step(new AbortController().signal, () => 0)) !== undefined);
    assert.equal(reports.length, 2 * round);
    assert.deepEqual(reports.at(-1), { step: 'erasing expired messages', done: 5_000, total: null, hasEnded: true });
  }
});

describe('retention and corruption', () => {
  const everything = [{ topics: '*', maxAgeSeconds: 1 }];
  const clock = new ManualClock(1_800_000_000_000);

  async function corruptedStore(change: (bytes: Uint8Array) => Uint8Array | undefined) {
    const store = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    for (let i = 0; i < 3; i++) await store.log.commit([origin.segment([{}, {}])]);
    const key = seqKey(origin.id, 2);
    const sound = store.disk.get('segments', key) ?? assert.fail();
    await store.disk.write([{ table: 'segments', key, value: change(sound) }]);
    const repair = () => store.disk.write([{ table: 'segments', key, value: sound }]);
    return { log: store.log, repair };
  }

  for (const [what, change] of [
    ['cannot be read', (bytes: Uint8Array) => bytes.subarray(0, 20)],
    ['has other bytes than the tree names', (bytes: Uint8Array) => bytes.with(-1, 0)],
  ] as const) {
    test(`a segment that ${what} is skipped and reported, and erased a minute later if it was repaired`, async () => {
      const { log, repair } = await corruptedStore(change);
      const { retention, corruption, run } = retentionOf(log, everything, clock);
      await run();
      assert.deepEqual([corruption.length, retention.skipped, retention.counts[0]?.entries], [1, 1, 4]);
      assert.ok([2, 3].includes(corruption[0]?.position?.seq ?? -1));
      await repair();
      await run();
      assert.equal(log.views.topic('news')?.count, 2);
      clock.advance(60_000);
      await run();
      assert.equal(log.views.topic('news'), undefined);
    });
  }

  test('a missing segment is skipped', async () => {
    const { log } = await corruptedStore(() => undefined);
    const { retention, run } = retentionOf(log, everything, clock);
    await run();
    assert.equal(retention.counts[0]?.entries, 4);
  });

  test('a corrupted record of one topic does not stop the retention of others', async () => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    await log.commit(['a', 'b'].map((topic) => origin.segment([{ topic }])));
    await disk.write([{ table: 'topics', key: topicKey('a'), value: Uint8Array.of(1) }]);
    const { corruption, run } = retentionOf(log, [{ topics: '*', maxBytes: 1 }]);
    await run();
    assert.deepEqual([corruption.length, log.views.topic('b')], [1, undefined]);
  });

  test('a total that is too high erases no more than the sound one, however many slices the count takes', async () => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    await log.commit([origin.segment([{ body: 'x' }])]);
    const [[, posting]] = disk.range('postings', allKeys);
    await log.commit(Array.from({ length: 9 }, () => origin.segment([{ body: 'x' }])));
    // Empty postings take as long to count as others, and need no signatures.
    const later = (i) => postingKey('news', { hlc: startHlc + BigInt(1_000 + i), origin: origin.id, firstSeq: 0 });
    const value = encodePosting(0, []);
    await disk.write(Array.from({ length: 5_000 }, (_, i) => ({ table: 'postings', key: later(i), value })));
    const key = topicKey('news');
    await disk.write([{ table: 'topics', key, value: disk.get('topics', key).with(8, 1) }]);
    const { run } = retentionOf(log, [{ topics: '*', maxBytes: 7 * postedBytes(posting) }]);
    for (let pass = 0; pass < 3; pass++) {
      await run();
      assert.equal(log.views.topic('news')?.count, 7);
    }
  });

  for (const [what, change] of [
    ['later than its message', (bytes: Uint8Array) => bytes.with(0, 0x40)],
    ['truncated', (bytes: Uint8Array) => bytes.subarray(0, 9)],
  ] as const) {
    test(`a topic is kept to its size although its cut is ${what}`, async () => {
      const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
      const origin = new OriginLog('a');
      const { run } = retentionOf(log, [{ topics: '*', maxBytes: 3_500 }]);
      const publish = async (count) => {
        await log.commit([origin.segment(Array(count).fill({ body: 'x'.repeat(1_000) }))]);
        await run();
        assert.equal(log.views.topic('news')?.count, 3);
      };
      await publish(5);
      const key = Uint8Array.of(2, ...topicKey('news'));
      await disk.write([{ table: 'retention', key, value: change(disk.get('retention', key)) }]);
      await publish(1);
    });
  }

  test('a topic whose name is corrupted stops neither retention nor the list of topics, and can be removed', async () => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    await log.commit([new OriginLog('a').segment([{}])]);
    const key = Uint8Array.of(0xee, 0x65);
    await disk.write([{ table: 'topics', key, value: disk.get('topics', topicKey('news')) }]);
    await retentionOf(log, [{ topics: '*', maxBytes: 1 }]).run();
    assert.deepEqual(log.views.topics(9), []);
    log.views.onTopics(assert.fail);
    await log.maintain((batch) => batch.delete('topics', key));
  });

  test('by size, no newer messages are erased instead of unreadable ones', async () => {
    const { log } = await corruptedStore((bytes) => bytes.subarray(0, 20));
    const { retention, corruption, run } = retentionOf(log, [{ topics: '*', maxBytes: 1 }]);
    await run();
    assert.deepEqual([corruption.length > 0, retention.counts[0]?.entries], [true, 2]);
    assert.equal(log.views.entry(new OriginLog('a').id, 4)?.entry.topic, 'news');
  });
});

test('the space of erased bodies is reused: under steady publishing the file only grows by hashes', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'grapevine-retention-'));
  const store = await openNodeStore(directory);
  const origin = new OriginLog('a');
  const body = 'x'.repeat(4_000);
  const { run } = retentionOf(store.log, [{ topics: '*', maxBytes: 2 * 1024 * 1024 }]);
  const messages = Array.from({ length: 15 }, () => ({ body }));
  const publish = async (segments: number): Promise<number> => {
    for (let i = 0; i < segments; i++) {
      await store.log.commit([origin.segment(messages)]);
      if (i % 5 === 0) await run();
    }
    return statSync(join(databaseDirectory(directory), 'data.mdb')).size;
  };
  // The initial growth depends on how much is committed at once, which increases with the load on the machine.
  const before = await publish(300);
  const after = await publish(400);
  const published = 400 * messages.length * body.length;
  assert.ok(after - before < published / 8, `${published} bytes were published, the file grew by ${after - before}`);
  await store.close();
  rmSync(directory, { recursive: true });
});

test('what was checked once is not read again, however much later', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit(Array.from({ length: 9 }, () => origin.segment([{ topic: 'kept', body: 'x'.repeat(60_000) }])));
  const clock = new ManualClock(1_900_000_000_000);
  const { retention, run } = retentionOf(log, [{ topics: 'news', maxAgeSeconds: 1 }], clock);
  await run();
  await log.commit([origin.segment([{}])]);
  clock.advance(400 * 24 * 3_600_000);
  assert.deepEqual([await retention.slice(), log.views.topic('news')], [false, undefined]);
});

describe('retention and work queues', () => {
  test('a job that runs keeps no other message, also across a restart', async () => {
    let store = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    const large = (topic) => origin.segment([{ topic, body: 'x'.repeat(60_000) }]);
    await store.log.commit([
      origin.segment([{ topic: 'jobs' }, {}]),
      ...Array(9).fill('news').map(large),
      large('logs'),
    ]);
    let isRunning = true;
    const work = { isKnown: true, isNeeded: (topic) => isRunning && topic === 'jobs', expire: async () => false };
    const rules = [
      { topics: 'logs', maxAgeSeconds: 8 },
      { topics: '*', maxAgeSeconds: 5 },
    ];
    const topicsLeft = async () => {
      await retentionOf(store.log, rules, new ManualClock(1_900_000_000_000), work).run();
      return store.log.views.topics(9).map(({ name }) => name);
    };
    assert.deepEqual(await topicsLeft(), ['jobs']);
    store = await store.crash();
    isRunning = false;
    assert.deepEqual(await topicsLeft(), []);
    assert.deepEqual([...postponedAfter(store.disk, undefined)], []);
  });

  for (const [what, rule] of [
    ['old', { topics: 'jobs', maxAgeSeconds: 1 }],
    ['large', { topics: 'jobs', maxBytes: 0 }],
  ] as const) {
    test(`messages of a topic that is too ${what} stay until they are processed or expired`, async () => {
      const { log } = await MemoryLogStore.open(nodeTreeHash);
      const origin = new OriginLog('a');
      for (let i = 0; i < 3; i++) await log.commit([origin.segment([{ topic: 'jobs' }, { topic: 'jobs' }])]);
      const open = new Set([1, 4]);
      const offered: number[][] = [];
      const work: UnfinishedWork = {
        isKnown: true,
        isNeeded: (topic, { seq }) => topic === 'jobs' && open.has(seq),
        expire: async (messages) => {
          offered.push(messages.map(({ seq }) => seq));
          // A worker still has the other job.
          return open.delete(4);
        },
      };
      const { run } = retentionOf(log, [rule], new ManualClock(1_900_000_000_000), work);
      await run();
      const left = () =>
        log.views.page({ topic: 'jobs', limit: 9, direction: 'forward' }).items.map(({ entry }) => entry.seq);
      assert.ok(left().includes(1));
      assert.deepEqual(offered[0], [1, 4]);
      open.clear();
      await run();
      assert.deepEqual(left(), []);
    });
  }
});

test('a large segment that has not expired holds up no other log', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [young, old] = [new OriginLog('a'), new OriginLog('b')].sort((a, b) => (a.id < b.id ? -1 : 1));
  const nowMs = 1_800_000_000_000;
  await log.commit([old.segment([{ topic: 'old' }])]);
  await log.commit([young.segment([{ topic: 'young', body: 'x'.repeat(200_000) }], BigInt(nowMs) << 16n)]);
  const { retention } = retentionOf(log, [{ topics: '*', maxAgeSeconds: 60 }], new ManualClock(nowMs));
  assert.equal(await retention.slice(), false);
  assert.deepEqual([log.views.topic('old')?.count, log.views.topic('young')?.count], [undefined, 1]);
});

test('a job is erased before the next ones are copied to the dead letters', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  for (let i = 0; i < 4; i++) await log.commit([origin.segment([{ topic: 'jobs', body: 'x'.repeat(200_000) }])]);
  const moved = new Set();
  const stored = [];
  const work = { isKnown: true, isNeeded: (_topic, { seq }) => !moved.has(seq), expire: async () => false };
  const { run } = retentionOf(log, [{ topics: '*', maxAgeSeconds: 1 }], new ManualClock(1_800_000_000_000), work);
  await run();
  work.expire = async ([{ seq }]) => {
    stored.push(log.views.topic('jobs').count);
    moved.add(seq);
    return true;
  };
  for (let pass = 0; pass < 3; pass++) await run();
  assert.deepEqual(stored, [4, 3, 2, 1]);
});

test('a topic is kept to its size wherever it lies among many that need no work', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const small = (from, count) => origin.segment(Array.from({ length: count }, (_, i) => ({ topic: `a${from + i}` })));
  await log.commit([small(0, 255), small(255, 254)]);
  const { run } = retentionOf(log, [{ topics: '*', maxBytes: 1_000 }]);
  // A slice ends after 512 topics.
  for (let before = 510; before <= 513; before++) {
    await log.commit([small(before, 1), origin.segment([{ topic: 'last', body: 'x'.repeat(2_000) }])]);
    await run();
    assert.equal(log.views.topic('last'), undefined, `after ${before} topics`);
  }
});

test('the current value of a key stays although the record that names it is wrong or missing', async () => {
  for (const corruption of [(bytes) => bytes.with(7, bytes[7] ^ 64), () => undefined]) {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    await log.commit([origin.segment([{ key: 'changed' }, { key: 'changed' }, { key: 'current' }])]);
    const key = newestKey(keyOfTopic('news', 'current'));
    await disk.write([{ table: 'meta', key, value: corruption(disk.get('meta', key)) }]);
    await retentionOf(log, [{ topics: '*', keep: 'newest-per-key' }], new ManualClock(1_800_000_000_000)).run();
    assert.deepEqual(
      [0, 1, 2].map((seq) => log.views.entry(origin.id, seq)?.entry.key),
      [undefined, 'changed', 'current'],
    );
  }
});
