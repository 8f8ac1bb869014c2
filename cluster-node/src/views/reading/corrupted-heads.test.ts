import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { prunedRangeOf } from '../../log/pruned-range.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { orCorrupted } from '../../store/corruption.ts';
import { everything, seqKey, seqOfKey } from '../../store/keys.ts';
import { segmentFrom, treeOf } from '../../store/stored-log.ts';
import { eraseEntries, forgetErased } from '../erasure/erasure.ts';
import { erasureRecord } from '../erasure/requested-erasures.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { ReadProgress } from './read-progress.ts';

const room = { topic: 'room' };
const other = { topic: 'other' };
const erased = { erased: true };
const erasure = erasureRecord('ann', [{ id: 'a'.repeat(64), topic: 'room' }]);
const messages = [room, erased, erased, room, other, room, erased, room, erasure, other, erased, room, room, other];
const origin = new OriginLog('a');
const hlcOf = (seq) => startHlc + BigInt(10 * seq);

/** The lowest byte of a head's size, and the three lowest of its clock value, as offsets in a segment. */
const offsets = [30, 68, 69, 70];

/** One segment for each message, except that a pruned range replaces the first two erased messages. */
async function soundDisk() {
  const { disk, log } = await MemoryLogStore.open(nodeTreeHash);
  await log.commit(messages.map((message, seq) => origin.segment([message], hlcOf(seq))));
  const prunedRange = prunedRangeOf(nodeTreeHash, treeOf(disk, origin.id), 1, segmentFrom(disk, origin.id, 2).head);
  await disk.write([
    { table: 'segments', key: seqKey(origin.id, 1), value: prunedRange.bytes },
    { table: 'segments', key: seqKey(origin.id, 2), value: undefined },
  ]);
  return disk;
}

/** Yields each way to continue reading, from each position in the log. */
function* reads() {
  const seqsOf = ({ items }) => items.map(({ entry }) => entry.seq);
  const end = { hlc: hlcOf(messages.length), origin: origin.id, seq: messages.length };
  for (const seq of messages.keys()) {
    const since = new Map([[origin.id, seq]]);
    const progress = new ReadProgress(end, ReadProgress.none.upTo(end, new Map([[origin.id, hlcOf(seq - 1)]])));
    yield (views) => seqsOf(views.since(since, new Set(['room']), 100));
    yield (views) => seqsOf(views.since(since, new Set(), 100));
    yield (views) => seqsOf(views.page({ topic: 'room', direction: 'forward', limit: 100, progress }));
    yield (views) => views.erasures(since, views.vector(), new Set());
    yield (views) => views.unread('room', since);
    yield (views) => views.unread('room', progress);
  }
}

async function resultsOn(disk) {
  const { log } = await MemoryLogStore.open(nodeTreeHash, disk);
  return Array.from(reads(), (read) => orCorrupted(() => read(log.views)));
}

test('with a wrong bit in the size or time of any segment, a read is right or reports the corruption', async () => {
  const disk = await soundDisk();
  const expected = await resultsOn(disk);
  assert.equal(expected.includes('damaged'), false);
  for (const [key, sound] of disk.range('segments', everything)) {
    for (const offset of offsets) {
      for (const bit of [1, 2, 4, 8, 32]) {
        const copy = disk.copy();
        copy.overwrite('segments', key, [key, sound.with(offset, sound[offset] ^ bit)]);
        const results = (await resultsOn(copy)).map((result, i) => (result === 'damaged' ? expected[i] : result));
        assert.deepEqual(results, expected, `segment ${seqOfKey(key)}, byte ${offset}, bit ${bit}`);
      }
    }
  }
});

for (const change of ['hidden', 'shown again']) {
  test(`a duplicate is ${change} at its true position while the time of its segment is wrong`, async () => {
    const { disk, log } = await MemoryLogStore.open(nodeTreeHash);
    const keyed = { ...room, idempotencyKey: 'once' };
    const first = new OriginLog('b').segment([keyed], hlcOf(0));
    const duplicate = new OriginLog('c').segment([other, keyed], hlcOf(1));
    const { origin, bytes } = duplicate.segment;
    const store = (value) => disk.write([{ table: 'segments', key: seqKey(origin, 0), value }]);
    await log.commit(change === 'hidden' ? [duplicate] : [first, duplicate]);

    await store(bytes.with(70, bytes[70] ^ 32));
    if (change === 'hidden') await log.commit([first]);
    else await log.maintain((batch, indexes) => eraseEntries(batch, indexes, nodeTreeHash, first.segment, [0]));
    await store(bytes);

    const shown = log.views.since(new Map(), new Set(['room']), 100).items.map(({ entry }) => entry.origin);
    assert.deepEqual(shown, [change === 'hidden' ? first.segment.origin : origin]);
  });
}

test('a pruned range removes the messages that it replaces, although the segment before it has a wrong time', async () => {
  const { disk, log } = await MemoryLogStore.open(nodeTreeHash);
  const writer = new OriginLog('b');
  const before = writer.segment([other], hlcOf(0));
  const replaced = writer.segment([room, room], hlcOf(1));
  await log.commit([before, replaced]);
  await disk.write([{ table: 'segments', key: seqKey(writer.id, 0), value: before.segment.bytes.with(64, 255) }]);
  const prunedRange = prunedRangeOf(nodeTreeHash, treeOf(disk, writer.id), 1, replaced.segment.head);
  await log.maintain((batch, indexes) => forgetErased(batch, indexes, prunedRange));
  assert.equal(log.views.page({ topic: 'room', direction: 'forward', limit: 100 }).items.length, 0);
});
