import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash as hash } from '../network/crypto/node-tree-hash.ts';
import { tipsOver } from '../replication/core/commits/origin.fixture.ts';
import { readStored, unlessCorrupted } from '../store/corruption.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { joinPrunedRanges, prunedRangeOf } from './pruned-range.ts';
import { decodeReceived } from './segment.ts';

/** Returns a function that makes any pruned range of a log of 13 entries. */
async function prunedRangesOf(firstBody = 'first') {
  const own = new OriginLog('own');
  const { log } = await MemoryLogStore.open(hash);
  const segments = Array.from({ length: 13 }, (_, seq) => own.segment([seq === 0 ? { body: firstBody } : {}]));
  await log.commit(segments);
  return (from, to) => prunedRangeOf(hash, log.tree(own.id), from, segments[to - 1].segment.head);
}

test('any two pruned ranges that overlap are joined to the pruned range over both', async () => {
  const prunedRange = await prunedRangesOf();
  for (let from = 0; from < 13; from++) {
    for (let to = from + 2; to <= 13; to++) {
      for (let end = from + 1; end < to; end++) {
        for (let start = from; start < end; start++) {
          assert.deepEqual(
            joinPrunedRanges(hash, prunedRange(from, end), prunedRange(start, to)).bytes,
            prunedRange(from, to).bytes,
          );
        }
      }
    }
  }
});

test('pruned ranges of branches that differ before them are not joined', async () => {
  const [ours, theirs] = [await prunedRangesOf(), await prunedRangesOf('another')];
  assert.equal(joinPrunedRanges(hash, ours(3, 6), theirs(5, 11)), undefined);
});

test('a pruned range with any byte changed does not extend a log', async () => {
  const prunedRange = await prunedRangesOf();
  const extend = (bytes) => {
    const tips = tipsOver();
    tips.extend(prunedRange(0, 3), 'peer');
    return unlessCorrupted(() => readStored('Pruned range', () => tips.extend(decodeReceived(bytes), 'peer').kind));
  };
  const { bytes } = prunedRange(3, 11);
  assert.equal(extend(bytes), 'extended');
  for (const [at, byte] of bytes.entries()) assert.notEqual(extend(bytes.with(at, byte ^ 1)), 'extended', `byte ${at}`);
});
