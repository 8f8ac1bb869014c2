import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { seqKey } from '../../store/keys.ts';
import { putQuarantined } from '../../store/quarantine.ts';
import { erasureRecord } from '../erasure/requested-erasures.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';

const many = (count, message) => Array.from({ length: count }, () => message);
const nameOf = ({ origin, seq }) => `${origin}/${seq}`;

/** Reads to the end. */
function readAll(views, topics, access, limit = 1_000) {
  const [positions, erased] = [[], []];
  let reads = 0;
  for (let page = { vector: new Map(), more: true }; page.more; reads++) {
    const since = page.vector;
    page = views.since(since, new Set(topics), limit, access);
    assert.notDeepEqual(page.vector, since, 'every read makes progress');
    positions.push(...page.items.map(({ entry }) => nameOf(entry)));
    erased.push(...views.erasures(since, page.vector, new Set(topics), access).map(({ id }) => id));
  }
  return { positions, erased, reads };
}

for (const seed of [1, 2, 3]) {
  test(`skips no message and no erasure of logs whose clocks interleave (seed ${seed})`, async () => {
    const random = new SeededRandom(seed);
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const origins = ['a', 'b', 'c'].map((name) => new OriginLog(name));
    // So many topics leave each search only a few postings of other logs.
    const topics = Array.from({ length: 1_000 }, (_, i) => `rooms/${i}`);
    const requested = [];
    const segments = [origins[0].segment(topics.slice(0, 250).map((topic) => ({ topic })))];
    for (let i = 250; i < 1_000; i += 250) {
      segments.push(origins[0].segment(topics.slice(i, i + 250).map((topic) => ({ topic }))));
    }
    for (let i = 0; i < 400; i++) {
      const at = random.below(3);
      const draw = random.below(100);
      const id = i.toString(16).padStart(64, '0');
      if (draw === 0) requested.push(id);
      const isWanted = draw < [90, 3, 1][at];
      const message = { topic: isWanted ? topics[random.below(2)] : 'other' };
      const messages =
        draw === 0 ? [erasureRecord('ann', [{ id, topic: topics[0] }])] : many(1 + random.below(9), message);
      segments.push(origins[at].segment(messages, startHlc + BigInt(2_000 + 12 * i + random.below(3))));
    }
    await log.commit(segments);
    const entries = segments.flatMap(({ entries }) => entries);
    for (const [named, access, isWanted] of [
      [[topics[0]], undefined, (topic) => topic === topics[0]],
      [[], new TopicAccess(['rooms/*']), (topic) => topic.startsWith('rooms/')],
    ]) {
      const { positions, erased } = readAll(log.views, named, access, 500 + random.below(500));
      const expected = entries.filter(({ topic }) => isWanted(topic)).map(nameOf);
      assert.deepEqual(positions.toSorted(), expected.toSorted());
      assert.deepEqual(erased.toSorted(), requested);
    }
  });
}

test('one read returns the messages of several logs in topic order', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [a, b] = ['a', 'b'].map((name) => new OriginLog(name));
  const segments = [a, b, b, a, b].map((origin, i) => origin.segment([{ topic: 'room' }], startHlc + BigInt(10 * i)));
  await log.commit(segments);
  const expected = segments.flatMap(({ entries }) => entries).map(nameOf);
  for (const topics of [['room'], []]) assert.deepEqual(readAll(log.views, topics).positions, expected);
});

test('a reader of all topics passes expired messages in one read', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit(Array.from({ length: 12 }, () => origin.segment(many(256, { erased: true }))));
  await log.commit([origin.segment([{}])]);
  assert.deepEqual(readAll(log.views, []), { positions: [`${origin.id}/3072`], erased: [], reads: 1 });
});

test('a reader does not skip a corrupted segment, whose messages the index may lack', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit(['other', 'other', 'other', 'rare'].map((topic) => origin.segment([{ topic }])));
  await log.maintain((batch) => {
    batch.delete('segments', seqKey(origin.id, 2));
    const range = { origin: origin.id, firstSeq: 2, endSeq: 3 };
    putQuarantined(batch, {
      ...range,
      foundMs: 1,
      repairedMs: undefined,
      reason: 'a test',
      bytes: new Uint8Array(0),
    });
  });
  assert.throws(() => readAll(log.views, ['rare']), { code: 'DATA_DAMAGED' });
});
