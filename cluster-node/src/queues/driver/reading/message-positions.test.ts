import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { Slice } from '../../../retention/slice.ts';
import { noWork } from '../../../retention/unfinished-work.ts';
import { seqKey } from '../../../store/keys.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { SegmentCache } from '../../../views/reading/segment-cache.ts';
import type { MessagePosition } from '../../core/message.ts';
import { MessagePositions } from './message-positions.ts';
import { RecentMessages } from './recent-messages.ts';

const [a, b] = [new OriginLog('a'), new OriginLog('b', startHlc + 1_000n)];
const store = await MemoryLogStore.open(nodeTreeHash);
const messages = new MessagePositions(
  store.log.flushed,
  (origin, firstSeq, seq) => store.log.views.entryInSegment(origin, firstSeq, seq)?.entry,
  new RecentMessages(() => false),
);
const [jobs, other] = [{ topic: 'jobs' }, { topic: 'other' }];
await store.log.commit([a.segment([jobs, other, other, jobs, { topic: 'more' }, { ...jobs, erased: true }, jobs])]);
await store.log.commit([b.segment([other, jobs, other]), b.segment([other, jobs])]);
await store.log.commit([a.segment([other, { ...jobs, key: 'k' }], startHlc + 2_000n)]);

/** The range of its log that each message covers. */
function rangesOf(positions: readonly MessagePosition[]): string[] {
  return positions.map(({ origin, from, seq }) => `${origin === a.id ? 'a' : 'b'} ${from}-${seq}`);
}

describe('the messages of a group', () => {
  it('come in topic order, and each covers the entries since the one before in its log', () => {
    const { positions, reached } = messages.read(['jobs'], new Map(), 100, ({ seq }) => seq);
    assert.deepEqual(rangesOf(positions), ['a 0-0', 'a 1-3', 'a 4-6', 'b 0-1', 'b 2-4', 'a 7-8']);
    assert.deepEqual(
      reached,
      new Map(
        [
          [a.id, 9],
          [b.id, 5],
        ].sort() as [string, number][],
      ),
    );
    assert.equal(positions.at(-1)?.key, 'k');
  });

  it('cover no settled message, which a replay may want once more', () => {
    const settledUntil = ({ origin, seq }) => (origin === a.id && seq >= 1 && seq <= 3 ? 4 : seq);
    const { positions } = messages.read(['jobs'], new Map(), 3, settledUntil);
    assert.deepEqual(rangesOf(positions), ['a 0-0', 'a 4-6', 'b 0-1']);
  });

  it('are the same when they are read in parts', () => {
    const all = messages.read(['jobs', 'more'], new Map(), 100, ({ seq }) => seq).positions;
    const parts: MessagePosition[] = [];
    let after: ReadonlyMap<string, number> = new Map();
    for (let read = 0; read < 5; read++) {
      const part = messages.read(['jobs', 'more'], after, 2, ({ seq }) => seq);
      parts.push(...part.positions);
      after = part.reached;
    }
    assert.equal(all.length, 7);
    assert.deepEqual(parts, all);
  });

  it('are found behind many settled ones without reading those', async () => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const origins = [new OriginLog('c'), new OriginLog('d', startHlc + 5n)];
    for (let i = 0; i < 20; i++) {
      for (const origin of origins) await log.commit([origin.segment(Array.from({ length: 100 }, () => jobs))]);
    }
    let asked = 0;
    const open = [3, 1_500, 1_999];
    const settledUntil = ({ seq }: { seq: number }) => {
      asked++;
      return open.find((next) => next >= seq) ?? 2_000;
    };
    const reader = new MessagePositions(
      log.flushed,
      (...at) => log.views.entryInSegment(...at)?.entry,
      new RecentMessages(() => false),
    );
    const { positions } = reader.read(['jobs'], new Map(), 100, settledUntil);
    assert.deepEqual(
      positions.map(({ from, seq }) => `${from}-${seq}`),
      open.flatMap((seq) => [`${seq}-${seq}`, `${seq}-${seq}`]),
    );
    assert.ok(asked < 3_000, `${asked} of 4,000 messages were read`);
  });

  it('include the dead letters of messages that were only for one group', async () => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const only = { 'grapevine-group': 'jobs' };
    const letter = { topic: 'jobs.dead', headers: { ...only, 'grapevine-dead-group': 'jobs' } };
    await log.commit([new OriginLog('e').segment([{ topic: 'jobs', headers: only }, letter])]);
    const reader = new MessagePositions(
      log.flushed,
      (...at) => log.views.entryInSegment(...at)?.entry,
      new RecentMessages(() => false),
    );
    const onlyGroups = ['jobs', 'jobs.dead'].map(
      (topic) => reader.read([topic], new Map(), 1, ({ seq }) => seq).positions[0]?.onlyGroup,
    );
    assert.deepEqual(onlyGroups, ['jobs', undefined]);
  });

  it('can be found by their places', () => {
    const { positions } = messages.read(['jobs'], new Map(), 100, ({ seq }) => seq);
    for (const position of positions) assert.deepEqual(messages.find(['jobs'], position), position);
    assert.equal(messages.find(['jobs'], { origin: a.id, seq: 1 }), undefined);
    assert.equal(messages.find(['jobs'], { origin: a.id, seq: 5 }), undefined);
    assert.equal(messages.find(['jobs'], { origin: a.id, seq: 99 }), undefined);
  });

  it('are marked and reported if their segment cannot be read', async () => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('f');
    await log.commit([origin.segment([jobs]), origin.segment([jobs])]);
    await log.maintain((batch) => batch.delete('segments', seqKey(origin.id, 0)));
    const reported = new Set();
    const reader = new MessagePositions(
      log.flushed,
      (...at) => log.views.entryInSegment(...at)?.entry,
      new RecentMessages(() => false),
      ({ position }) => reported.add(position.seq),
    );
    const { positions } = reader.read(['jobs'], new Map(), 100, ({ seq }) => seq);
    const found = positions.map((position) => reader.find(['jobs'], position));
    assert.deepEqual(
      [...positions, ...found].map(({ from, isCorrupted = false }) => [from, isCorrupted]),
      [
        [0, true],
        [1, false],
        [0, true],
        [1, false],
      ],
    );
    assert.deepEqual([...reported], [0]);
  });

  it('are all found, whichever byte of a segment or of its key is corrupted', async () => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('f');
    const seqs = [0, 1, 3, 4, 5];
    const segments = Array.from({ length: 6 }, () => origin.segment([jobs]));
    await log.commit(segments);
    await log.maintain((batch, indexes) =>
      new Slice(batch, indexes, nodeTreeHash, noWork, 0).erase(segments[2].segment, [2]),
    );
    const flips = (bytes) => Array.from(bytes, (byte, at) => bytes.with(at, byte ^ 4));
    for (const [key, value] of disk.scan('segments')) {
      const records = [...flips(key).map((one) => [one, value]), ...flips(value).map((one) => [key, one])];
      for (const record of [undefined, ...records]) {
        const copy = disk.copy();
        copy.overwrite('segments', key, record);
        const cache = new SegmentCache(copy, nodeTreeHash);
        const entry = (...at) => cache.entry(...at)?.entry;
        const reader = new MessagePositions(copy, entry, new RecentMessages(() => false), () => {});
        let after = new Map();
        for (const seq of seqs) {
          const { positions, reached } = reader.read(['jobs'], after, 1, (position) => position.seq);
          assert.equal(positions[0]?.seq, seq);
          assert.equal(reader.find(['jobs'], positions[0])?.seq, seq);
          after = reached;
        }
      }
    }
  });

  it('from before a time are counted in spite of a corrupted segment, of which only the time is in doubt', async () => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('f');
    const timeOf = (segment) => hlcMs(startHlc) + 1_000 * (segment + 1);
    const segments = [0, 1, 2, 3, 4, 5];
    await log.commit(segments.map((i) => origin.segment([jobs, jobs, jobs], packHlc(timeOf(i), 0))));
    const reader = new MessagePositions(log.flushed);
    for (const corrupted of segments) {
      const key = seqKey(origin.id, 3 * corrupted);
      const bytes = log.flushed.get('segments', key);
      await log.maintain((batch) => batch.delete('segments', key));
      assert.deepEqual(
        segments.map((i) => reader.before(timeOf(i) + 500).get(origin.id)),
        segments.map((i) => 3 * (i === corrupted ? i : i + 1)),
      );
      await log.maintain((batch) => batch.put('segments', key, bytes));
    }
  });

  it('are the same from memory as from the disk', async () => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const recent = new RecentMessages(() => false);
    const readCopies = (entry) => log.views.copiesOfEntry(entry).map((copy) => copy.entry);
    let reads = 0;
    const reader = new MessagePositions(
      log.flushed,
      (...at) => {
        reads++;
        return log.views.entryInSegment(...at)?.entry;
      },
      recent,
      assert.ifError,
      readCopies,
    );
    const topics = ['jobs', 'more'];
    const [c, d] = [new OriginLog('c'), new OriginLog('d', startHlc + 2n)];
    const commit = async (...segments) => {
      await log.commit(segments);
      recent.add(segments);
    };
    const read = (after) => reader.read(topics, after, 100, ({ seq }) => seq);
    await commit(c.segment([jobs, other]));
    let after = read(new Map()).reached;
    const first = { ...jobs, idempotencyKey: 'a' };
    const later = { ...jobs, headers: { 'grapevine-deliver-at': '2030-01-01T00:00:00Z' }, key: 'k' };
    const rounds = [
      [c.segment([other, jobs, { topic: 'more' }, first]), d.segment([jobs, other, later])],
      [d.segment([first, jobs, { ...jobs, erased: true }, jobs])],
      [c.segment([other])],
      [d.segment([{ topic: 'more' }])],
    ];
    for (const segments of rounds) {
      await commit(...segments);
      const onDisk = new MessagePositions(
        log.flushed,
        (...at) => log.views.entryInSegment(...at)?.entry,
        new RecentMessages(() => false),
        assert.ifError,
        readCopies,
      );
      const expected = onDisk.read(topics, after, 100, ({ seq }) => seq);
      reads = 0;
      const found = read(after);
      assert.equal(reads, 0, 'nothing was read from the disk');
      assert.deepEqual(found.positions, expected.positions);
      assert.deepEqual([...found.reached].sort(), [...expected.reached].sort());
      for (const position of found.positions) {
        const entry = recent.take(topics, position)?.entry;
        assert.deepEqual(
          entry,
          position.deliverAtMs > 0 ? undefined : log.views.entry(position.origin, position.seq)?.entry,
        );
      }
      after = found.reached;
    }
  });

  it('are read from the disk once there are too many for memory', async () => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const recent = new RecentMessages(() => false);
    const reader = new MessagePositions(log.flushed, (...at) => log.views.entryInSegment(...at)?.entry, recent);
    const topics = ['jobs'];
    const { reached } = reader.read(topics, new Map(), 9_999, ({ seq }) => seq);
    const origin = new OriginLog('c');
    for (let i = 0; i < 6; i++) {
      const segment = origin.segment(Array.from({ length: 200 }, () => jobs));
      await log.commit([segment]);
      recent.add([segment]);
    }
    assert.equal(recent.since(topics, reached), undefined);
    const all = reader.read(topics, reached, 9_999, ({ seq }) => seq);
    assert.equal(all.positions.length, 1_200);
    const large = { ...jobs, body: 'x'.repeat(200_000) };
    for (let i = 0; i < 85; i++) {
      const segment = origin.segment([large]);
      await log.commit([segment]);
      recent.add([segment]);
    }
    assert.equal(recent.since(topics, all.reached), undefined);
  });
});
