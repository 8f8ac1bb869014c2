import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash as hash } from '../network/crypto/node-tree-hash.ts';
import { tipsOver } from '../replication/core/commits/origin.fixture.ts';
import { readStored, unlessCorrupted } from '../store/corruption.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { gapOf, joinGaps } from './gap.ts';
import { decodeReceived } from './segment.ts';

/** Returns a function that makes any gap of a log of 13 entries. */
async function gapsOf(firstBody = 'first') {
  const own = new OriginLog('own');
  const { log } = await MemoryLogStore.open(hash);
  const segments = Array.from({ length: 13 }, (_, seq) => own.segment([seq === 0 ? { body: firstBody } : {}]));
  await log.commit(segments);
  return (from, to) => gapOf(hash, log.tree(own.id), from, segments[to - 1].segment.head);
}

test('any two gaps that overlap are joined to the gap over both', async () => {
  const gap = await gapsOf();
  for (let from = 0; from < 13; from++) {
    for (let to = from + 2; to <= 13; to++) {
      for (let end = from + 1; end < to; end++) {
        for (let start = from; start < end; start++) {
          assert.deepEqual(joinGaps(hash, gap(from, end), gap(start, to)).bytes, gap(from, to).bytes);
        }
      }
    }
  }
});

test('gaps of branches that differ before them are not joined', async () => {
  const [ours, theirs] = [await gapsOf(), await gapsOf('another')];
  assert.equal(joinGaps(hash, ours(3, 6), theirs(5, 11)), undefined);
});

test('a gap with any byte changed does not extend a log', async () => {
  const gap = await gapsOf();
  const extend = (bytes) => {
    const tips = tipsOver();
    tips.extend(gap(0, 3), 'peer');
    return unlessCorrupted(() => readStored('Gap', () => tips.extend(decodeReceived(bytes), 'peer').kind));
  };
  const { bytes } = gap(3, 11);
  assert.equal(extend(bytes), 'extended');
  for (const [at, byte] of bytes.entries()) assert.notEqual(extend(bytes.with(at, byte ^ 1)), 'extended', `byte ${at}`);
});
