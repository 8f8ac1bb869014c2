import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { cutLog } from '../../integrity/forks/cut-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { erasureRecord, RequestedErasures } from './requested-erasures.ts';

const idOf = ({ leafHashes }, i) => leafHashes.subarray(32 * i, 32 * (i + 1)).toHex();
const erasureOf = (...ids) =>
  erasureRecord(
    'ann',
    ids.map((id) => ({ id, topic: 'news' })),
  );

test('a page whose messages are about to be erased says where to continue', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const messages = origin.segment(Array.from({ length: 42 }, (_, i) => ({ key: `${i}` })));
  // More than the commit of the request erases.
  const ids = Array.from({ length: 40 }, (_, i) => idOf(messages, i + 1));
  await log.commit([messages, origin.segment([erasureOf(...ids)])]);
  for (const newestPerKey of [false, true]) {
    for (const [direction, side, more] of [
      ['forward', 'after', 'hasNext'],
      ['backward', 'before', 'hasPrevious'],
    ]) {
      const seqs = [];
      let position: object | undefined;
      for (let page = { [more]: true }; page[more];) {
        page = log.views.page({ topic: 'news', limit: 5, direction, newestPerKey, [side]: position });
        seqs.push(...page.items.map(({ entry }) => entry.seq));
        position = page.stop;
        assert.equal(position !== undefined, page[more]);
      }
      assert.deepEqual(seqs, direction === 'forward' ? [0, 41] : [41, 0]);
    }
  }
});

test('after a fork, the record of an erasure is its copy, not the entry that has taken its place', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [rejected, adopted, own] = ['a', 'a', 'b'].map((name) => new OriginLog(name));
  const message = rejected.segment([{}]);
  adopted.segment([{}]);
  const record = erasureOf(idOf(message, 0));
  const copy = own.segment([record]);
  await log.commit([message, rejected.segment([record]), copy]);
  await log.maintain((batch, indexes) => cutLog(batch, indexes, nodeTreeHash, rejected.id, 1));
  await log.commit([adopted.segment([{}])]);
  assert.equal(log.views.erasureOf(idOf(message, 0))?.id, idOf(copy, 0));
});

const [first, second, third] = ['1', '2', '3'].map((digit) => digit.repeat(64));
const recordAt = (seq, requester, id, topic = 'news') => ({
  ...erasureRecord(requester, [{ id, topic }]),
  origin: 'a',
  seq,
});

test('an erasure is charged to its first requester, until its record is forgotten', () => {
  const erasures = new RequestedErasures();
  const records = [recordAt(0, 'ann', first), recordAt(1, 'ann', second), recordAt(2, 'bob', first)];
  for (const record of records) erasures.add(record, true);
  let calls = 0;
  erasures.onForgotten = () => calls++;
  const countsAfter = (forgotten) => {
    erasures.forget(forgotten);
    return [erasures.countOf('ann'), erasures.countOf('bob'), erasures.size, erasures.any, calls];
  };
  assert.deepEqual(countsAfter([]), [2, 0, 2, true, 0]);
  assert.deepEqual(countsAfter([records[0], records[2]]), [1, 0, 1, true, 1]);
  assert.deepEqual(countsAfter([records[1]]), [0, 0, 0, false, 2]);
});

test('of several records for one message, the first gives the position, and any gives the topic', () => {
  const erasures = new RequestedErasures();
  const topics = ['', 'news', ''].map((topic, seq) => {
    erasures.add(recordAt(seq, 'ann', first, topic), true);
    return erasures.topicOf(first);
  });
  assert.deepEqual([topics, erasures.recordOf(first)], [[undefined, 'news', 'news'], { origin: 'a', seq: 0 }]);
});

test('a request that is being written hides nothing yet, and is forgotten if the write fails', () => {
  const erasures = new RequestedErasures();
  const state = () => [erasures.any, erasures.isRequested(first), erasures.has(first)];
  erasures.writing([undefined, recordAt(0, 'ann', first)]);
  assert.deepEqual(state(), [true, true, false]);
  erasures.forgetUnflushed();
  assert.deepEqual(state(), [false, false, false]);
  erasures.writing([recordAt(0, 'ann', first)]);
  erasures.add(recordAt(0, 'ann', first), true);
  assert.deepEqual(state(), [true, true, true]);
  erasures.forget([recordAt(0, 'ann', first)]);
  assert.deepEqual(state(), [false, false, false]);
});

test('an erased message is due again when the message itself or its result arrives', () => {
  const erasures = new RequestedErasures();
  erasures.add(recordAt(0, 'ann', first), false);
  assert.deepEqual([erasures.takeDue(9), erasures.takeDue(9)], [[{ id: first, isNew: false }], []]);
  const message = [first, { topic: 'news' }];
  const result = [second, { topic: resultsTopic, key: first }];
  const dueAfter = (...arrivals) => {
    const leafHashes = Uint8Array.fromHex(arrivals.map(([id]) => id).join(''));
    erasures.committed({ entries: arrivals.map(([, entry]) => entry), leafHashes });
    return erasures.takeDue(9);
  };
  assert.deepEqual(dueAfter(result), [{ id: first, isNew: false }]);
  assert.deepEqual(dueAfter(message, result), [{ id: first, isNew: true }]);
  assert.deepEqual(dueAfter(result, message), [{ id: first, isNew: true }]);
  assert.deepEqual(
    dueAfter([second, { topic: 'news', key: first }], [third, { topic: resultsTopic, key: second }]),
    [],
  );
});
