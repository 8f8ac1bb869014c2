import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog, startHlc, type TestMessage } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import type { KeyValue, Table } from '../../store/key-value.ts';
import { everything, metaKey, postingKey, seqKey, topicKey } from '../../store/keys.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { segmentFrom } from '../../store/stored-log.ts';
import { eraseEntries } from '../../views/erasure/erasure.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { allRecords, decodeRecord } from '../../views/state-records.ts';
import { pruneSegments } from '../../views/stored-pruned-ranges.ts';
import { postingPositionOf } from '../../views/topic-postings.ts';
import { checkData } from '../fsck/fsck.ts';
import { Problems } from '../fsck/problems.ts';
import { Repairer } from './repairer.ts';
import { createScrubber } from './scrubber.fixture.ts';
import type { Scrubber } from './scrubber.ts';
import { scrubTopics } from './topic-scrub.ts';

const deadlineMs = 30_000;
const alice = new OriginLog('alice');
const bob = new OriginLog('bob', startHlc + 10_000n);
const keyed = ['a', 'b', 'a', 'c'].map((key, i) => ({ key, idempotencyKey: `keyed ${i}` }));
const segments: readonly CheckedSegment[] = [
  alice.segment([...messages(30), { topic: 'more' }, { idempotencyKey: 'k' }, { idempotencyKey: 'l' }]),
  alice.segment([{ topic: 'more' }, { erased: true }, {}]),
  alice.segment([...keyed, { key: 'c', body: '' }]),
  // More messages than the scrub counts in one turn.
  ...Array.from({ length: 12 }, () => alice.segment(messages(200))),
  bob.segment([{}, { idempotencyKey: 'k' }, { topic: 'more', idempotencyKey: 'l' }]),
];
const viewTables: readonly Table[] = ['topics', 'postings', 'hidden'];

function messages(count: number): TestMessage[] {
  return Array.from({ length: count }, () => ({}));
}

function contents(store: MemoryLogStore): unknown {
  const records = [
    ...viewTables.map((table) => store.disk.range(table, everything)),
    store.disk.range('meta', allRecords),
  ];
  return records.map((pairs) => [...pairs].map((pair) => pair.map((bytes) => bytes.toHex())));
}

function fsck(store: MemoryLogStore): string[] {
  const problems = new Problems();
  checkData(store.disk, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, problems);
  return problems.list();
}

describe('the scrub of views', () => {
  let store: MemoryLogStore;
  let scrubber: Scrubber | undefined;

  beforeEach(async () => {
    store = await MemoryLogStore.open(nodeTreeHash);
    for (const segment of segments) await store.log.commit([segment]);
    // Flush the indexes to disk, where corruption happens.
    await store.log.maintain((batch, indexes) => indexes.flush(batch));
    store = await store.crash();
  });
  afterEach(() => scrubber?.stop());

  async function scrub(passes: number): Promise<Scrubber> {
    const started = createScrubber(store.log);
    scrubber = started;
    started.start();
    const deadline = performance.now() + deadlineMs;
    while (started.counts.passes < passes) {
      if (performance.now() > deadline) throw new Error(`Timed out waiting for ${passes} passes.`);
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
    await started.stop();
    return started;
  }

  function all(table: Table): readonly KeyValue[] {
    return [...store.disk.range(table, everything)];
  }

  it('finds no corruption in sound views, also while messages arrive', async () => {
    const before = contents(store);
    const late = new OriginLog('carol', startHlc - 5_000n);
    const coming = Array.from({ length: 60 }, (_, i) =>
      late.segment([{}, { topic: `t${i % 5}` }, { idempotencyKey: 'k' }]),
    );
    const committed = (async () => {
      for (const segment of coming) await store.log.commit([segment]);
    })();
    const { counts } = await scrub(3);
    await committed;
    assert.equal(counts.viewRecords, 0);
    assert.notDeepEqual(contents(store), before);
    assert.deepEqual(fsck(store), []);
  });

  it('does not mistake messages that arrive during a count for corruption', async () => {
    const late = new OriginLog('carol', startHlc - 5_000n);
    const logger = createLogger({ name: 'test', level: 'silent' });
    const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
    const repairer = new Repairer({
      store: store.log,
      checks,
      source: async function* () {},
      clock: systemClock,
      logger,
    });
    let steps = 0;
    // Commit whenever the count yields, so that both counts of the large topic are disturbed.
    for await (const _ of scrubTopics(store.log, repairer)) {
      await store.log.commit([late.segment([{}, {}])]);
      steps += 1;
    }
    assert.ok(steps > 4, `${steps} steps`);
    assert.equal(repairer.counts.viewRecords, 0);
    assert.deepEqual(fsck(store), []);
  });

  it('removes a posting that leads to pruned entries', async () => {
    const { segment } = segments[3];
    const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
    const key = postingKey('news', postingPositionOf(segment));
    const value = store.disk.get('postings', key);
    await store.log.maintain((batch, indexes) => {
      const seqs = segment.records.map((_, i) => segment.firstSeq + i);
      eraseEntries(batch, indexes, nodeTreeHash, segment, seqs);
      pruneSegments(batch, checks, [segmentFrom(batch, segment.origin, segment.firstSeq)]);
    });
    await store.disk.write([{ table: 'postings', key, value }]);
    await Array.fromAsync(scrubTopics(store.log, { countRepairedViews() {} }));
    assert.deepEqual(fsck(store), []);
  });

  it('reads a limited number of topics in one turn', async (t) => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const topics = (name) => Array.from({ length: 250 }, (_, i) => ({ topic: name + i }));
    const writer = new OriginLog('many');
    await log.commit([...'abcd'].map((name) => writer.segment(topics(name))));
    const { mock } = t.mock.method(disk, 'range');
    let most = 0;
    const endTurn = () => {
      most = Math.max(most, mock.calls.filter((call) => call.arguments[0] === 'topics').length);
      mock.resetCalls();
    };
    for await (const _ of scrubTopics(log, undefined)) endTurn();
    endTurn();
    assert.ok(most <= 500, `found ${most} reads`);
  });

  const posting = (): KeyValue => all('postings').find(([, value]) => value.length > 20) ?? assert.fail();
  const news = topicKey('news');
  const states = (kind: string): KeyValue[] =>
    [...store.disk.range('meta', allRecords)].filter((record) => decodeRecord(...record).kind === kind);
  const corruptions: readonly (readonly [string, () => Parameters<MemoryLogStore['disk']['write']>[0]])[] = [
    ['a missing posting', () => [{ table: 'postings', key: posting()[0], value: undefined }]],
    [
      'a posting with other entries',
      () => [{ table: 'postings', key: posting()[0], value: posting()[1].with(9, 200) }],
    ],
    ['a truncated posting', () => [{ table: 'postings', key: posting()[0], value: Uint8Array.of(1) }]],
    [
      'a posting without a log',
      () => [
        {
          table: 'postings',
          key: postingKey('news', { hlc: startHlc, origin: 'ee'.repeat(16), firstSeq: 0 }),
          value: posting()[1],
        },
      ],
    ],
    [
      'a posting in the wrong topic',
      () => [{ table: 'postings', key: Uint8Array.of(0x7a, ...posting()[0].subarray(4)), value: posting()[1] }],
    ],
    ['an invalid posting key', () => [{ table: 'postings', key: Uint8Array.of(0xff, 0xfe), value: posting()[1] }]],
    ['a missing topic record', () => [{ table: 'topics', key: news, value: undefined }]],
    [
      'the record of a topic without messages',
      () => [{ table: 'topics', key: topicKey('none'), value: all('topics')[0]?.[1] }],
    ],
    [
      'a topic with a wrong digest',
      () => [{ table: 'topics', key: news, value: store.disk.get('topics', news)?.with(20, 1) }],
    ],
    [
      'a topic with a wrong newest message',
      () => [{ table: 'topics', key: news, value: store.disk.get('topics', news)?.with(50, 9) }],
    ],
    [
      'the record of a topic with an invalid name',
      () => [{ table: 'topics', key: Uint8Array.of(0xee, 0x65), value: all('topics')[0]?.[1] }],
    ],
    ['a truncated topic record', () => [{ table: 'topics', key: news, value: Uint8Array.of(1) }]],
    ['a topic record of zeros', () => [{ table: 'topics', key: news, value: new Uint8Array(52) }]],
    ['a topic record of ones', () => [{ table: 'topics', key: news, value: new Uint8Array(52).fill(0xff) }]],
    ['an unmarked duplicate', () => [{ table: 'hidden', key: seqKey(bob.id, 1), value: undefined }]],
    [
      'a message marked as a duplicate by mistake',
      () => [{ table: 'hidden', key: seqKey(alice.id, 3), value: new Uint8Array(0) }],
    ],
    ...['newest', 'older', 'shown'].flatMap((kind) => {
      const record = (): KeyValue => states(kind)[0] ?? assert.fail();
      const wrong: readonly (readonly [string, (pair: KeyValue) => KeyValue | readonly [Uint8Array, undefined]])[] = [
        ['a missing', ([key]) => [key, undefined]],
        ['a truncated', ([key]) => [key, Uint8Array.of(1)]],
        ['an extra', ([key, value]) => [key.with(-1, 0xee), value]],
        ['a wrong', ([key, value]) => [key, value.with(-2, 9)]],
        ['a misleading', ([key, value]) => [key, value.with(-8, 1)]],
      ];
      return wrong.map(
        ([what, change]) =>
          [
            `${what} record of the ${kind} messages in a state`,
            () => {
              const [key, value] = change(record());
              return [{ table: 'meta' as const, key, value }];
            },
          ] as const,
      );
    }),
  ];
  for (const [what, corruption] of corruptions) {
    it(`corrects ${what}`, async () => {
      const before = contents(store);
      await store.disk.write(corruption());
      assert.notDeepEqual(contents(store), before);
      // Each pass looks up the idempotency keys of one segment in sixteen.
      const { counts } = await scrub(what === 'an unmarked duplicate' ? 16 : 1);
      assert.ok(counts.viewRecords > 0);
      assert.deepEqual(contents(store), before);
      assert.deepEqual(fsck(store), []);
    });
  }

  const withoutChunks = () => all('runs').map(([key]) => ({ table: 'runs' as const, key, value: undefined }));
  for (const [what, corruption] of [...corruptions, ['missing chunks of the indexes', withoutChunks] as const]) {
    it(`commits in spite of ${what}`, async () => {
      await store.disk.write(corruption());
      // These messages are older, so they hide the present owners of their idempotency keys.
      const late = new OriginLog('carol', startHlc - 5_000n);
      await store.log.commit([late.segment([{ topic: 'more', idempotencyKey: 'k' }])]);
      await store.log.commit([late.segment([{ idempotencyKey: 'l' }, ...keyed])]);
      // The fourth run starts a merge.
      for (let i = 0; i < 3; i++) {
        await store.log.commit([late.segment([{}])]);
        await store.log.maintain((batch, indexes) => indexes.flush(batch));
      }
    });
  }

  it('restores lost index records, also after a restart', async () => {
    const random = new SeededRandom(1);
    for (const [key, value] of all('runs')) {
      if (value.length < 1_000) continue;
      // Change the first byte of some records, so that the run is no longer sorted either.
      const changed = value.slice();
      for (let i = 0; i < 20; i++) changed[16 * random.below(Math.floor(value.length / 16))] = random.below(256);
      await store.disk.write([{ table: 'runs', key, value: changed }]);
    }
    store = await store.crash();
    assert.ok(fsck(store).length > 0);
    const { counts } = await scrub(1);
    assert.ok(counts.viewRecords > 0);
    store = await store.crash();
    assert.deepEqual(fsck(store), []);
    assert.equal((await scrub(1)).counts.viewRecords, 0);
  });

  it('rebuilds an index that cannot be read, and checks everything else', async () => {
    const before = contents(store);
    const [key] = posting();
    await store.disk.write([
      { table: 'meta', key: metaKey('runs/0'), value: Uint8Array.of(1) },
      { table: 'postings', key, value: undefined },
    ]);
    const { counts } = await scrub(1);
    assert.equal(counts.viewRecords, 2);
    assert.deepEqual(contents(store), before);
    assert.deepEqual(fsck(store), []);
  });

  it('looks up all entries after it finds a lost record that left the run sorted', async () => {
    const runs = all('runs').filter(([, value]) => value.length >= 1_000);
    for (const [key, value] of runs) {
      const changed = value.slice();
      // Change the last byte of a record's hash prefix: no neighbour is close enough for the order to break.
      for (let at = 7; at < value.length; at += 16 * 40) changed[at] = (changed[at] ?? 0) ^ 1;
      await store.disk.write([{ table: 'runs', key, value: changed }]);
    }
    store = await store.crash();
    const lost = fsck(store).length;
    assert.ok(lost > 20);
    const { counts } = await scrub(8);
    assert.equal(counts.viewRecords, lost);
    assert.deepEqual(fsck(store), []);
  });
});
