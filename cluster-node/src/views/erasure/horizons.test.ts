import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { states } from '@grapevine/bff-core/cluster-client/feeds/feed-kinds.ts';
import { eventsIn } from '@grapevine/bff-core/cluster-client/streams/message-stream.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { historyKinds } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { StreamHub } from '../../api/streams/stream-hub.ts';
import { cutLog } from '../../integrity/forks/cut-log.ts';
import { prunedRangeOf, treeAfterPrunedRange } from '../../log/pruned-range.ts';
import { nodeTreeHash as hash } from '../../network/crypto/node-tree-hash.ts';
import { afterPrefix, metaKey } from '../../store/keys.ts';
import { segmentFrom } from '../../store/stored-log.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { eraseEntries } from './erasure.ts';
import { erasureRecord } from './requested-erasures.ts';

const value = { topic: 'carts/ann', key: 'k' };
const end = { ...value, body: '' };

async function openStore() {
  const { log } = await MemoryLogStore.open(hash);
  const origin = new OriginLog('a');
  const add = async (...drafts) => {
    const checked = origin.segment(drafts);
    await log.commit([checked]);
    return checked;
  };
  const expire = ({ segment, entries }) =>
    log.maintain((batch, indexes) =>
      eraseEntries(
        batch,
        indexes,
        hash,
        segment,
        entries.map(({ seq }) => seq),
      ),
    );
  /** The kinds of readers that have missed something after the first `size` entries. */
  const missed = (size, topic = value.topic) =>
    historyKinds.filter((kind) => log.views.hasExpired(new Map([[origin.id, size]]), kind, new TopicAccess([topic])));
  const records = () => [
    ...log.flushed.range('meta', { from: metaKey('horizon '), to: afterPrefix(metaKey('horizon ')) }),
  ];
  return { log, origin, add, expire, missed, records };
}

test('a state lacks nothing without a replaced message, but it does without the deletion of a key', async () => {
  const { add, expire, missed } = await openStore();
  const [first, second] = [await add(value), await add(end), await add({})];
  await expire(first);
  assert.deepEqual([missed(0), missed(1)], [['messages'], []]);
  await expire(second);
  for (const topic of ['carts/ann', 'carts/*', 'car*', '*']) assert.deepEqual(missed(1, topic), ['messages', 'states']);
  assert.deepEqual([missed(2), missed(0, 'news'), missed(0, 'rooms/*')], [[], [], []]);
});

test('an erasure on request counts when its record goes, and at once for the deletion of a key', async () => {
  const { add, expire, missed } = await openStore();
  const erase = ({ leafHashes }) => add(erasureRecord('ann', [{ id: toHex(leafHashes), topic: value.topic }]));
  const record = await erase(await add(value));
  assert.deepEqual(missed(0), []);
  await expire(record);
  assert.deepEqual([missed(1), missed(1, 'news')], [['erasures'], []]);
  await erase(await add(end));
  assert.deepEqual(missed(2), ['messages', 'states']);
});

test('an entry that arrives erased counts for every reader', async () => {
  const [author, { log, missed }] = [await openStore(), await openStore()];
  const checked = await author.add(end, {});
  await author.expire({ ...checked, entries: checked.entries.slice(0, 1) });
  const segment = segmentFrom(author.log.flushed, author.origin.id, 0);
  await log.commit([{ ...checked, segment, entries: checked.entries.with(0, undefined) }]);
  assert.deepEqual([missed(0, 'any'), missed(1, 'any')], [historyKinds, []]);
});

test('so does a pruned range', async () => {
  const [author, { log, missed }] = [await openStore(), await openStore()];
  const { head } = (await author.add({}, end)).segment;
  const segment = prunedRangeOf(hash, author.log.tree(head.origin), 0, head);
  await log.commit([
    { segment, entries: [], leafHashes: new Uint8Array(), nodes: treeAfterPrunedRange(hash, segment).nodes },
  ]);
  await log.commit([await author.add({})]);
  assert.deepEqual([missed(1, 'any'), missed(2, 'any')], [historyKinds, []]);
});

test('neither a cut nor corruption leaves a horizon beyond the end of its log', async () => {
  const { log, origin, add, expire, missed, records } = await openStore();
  await add({});
  const last = await add(end);
  await expire(last);
  await log.maintain((batch, indexes) => cutLog(batch, indexes, hash, origin.id, 1));
  await log.commit([last]);
  assert.deepEqual(missed(1), []);
  await log.maintain((batch) => {
    for (const [key, record] of records()) batch.put('meta', key, record.with(0, 1));
  });
  assert.deepEqual(missed(1), []);
});

test('the messages of a rejected branch do not count as expired', async () => {
  const { log, origin, add, expire, missed } = await openStore();
  await expire(await add({ topic: value.topic }));
  await add({});
  await add(end, { topic: 'news' });
  await log.maintain((batch, indexes) => cutLog(batch, indexes, hash, origin.id, 2));
  assert.deepEqual([missed(0), missed(1), missed(0, 'news')], [['messages'], [], []]);
});

test('the records do not grow with the number of topics', async () => {
  const { add, expire, records } = await openStore();
  for (const part of 'ab') await expire(await add(...Array.from({ length: 250 }, (_, i) => ({ topic: part + i }))));
  assert.ok(records().length <= 256);
});

test('a stream tells its BFF before it skips something', async (t) => {
  const { log, add, expire } = await openStore();
  await expire(await add(end));
  await add(value);
  const hub = new StreamHub(
    { views: log.views, bodies: { ready: (one) => one }, onCommit: () => () => {} },
    systemClock,
  );
  t.after(() => hub.close());
  const response = Object.assign(new PassThrough(), { writeHead() {} });
  hub.open(response, { newestPerKey: true }, new Map());
  const told = [];
  const format = { ...states, onExpired: (present) => told.push(present) };
  for await (const events of eventsIn({ logInvalidEvent: assert.fail }, response, format)) if (events.length > 0) break;
  assert.deepEqual(told, [encodeToken(log.views.vector())]);
});
