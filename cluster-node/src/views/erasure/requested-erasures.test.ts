import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { cutLog } from '../../integrity/forks/cut-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { erasureRecord } from './requested-erasures.ts';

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
      for (let page = { [more]: true }; page[more]; ) {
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
