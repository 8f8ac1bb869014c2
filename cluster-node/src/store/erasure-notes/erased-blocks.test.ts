import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { dequeue, firstErasedBlock, isQueued, noteErasure, requeue, setPruning } from './erased-blocks.ts';

test('a block with a further erasure is in the queue once, with the later time', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = 'a'.repeat(32);
  await log.maintain((batch) => setPruning(batch, true));
  for (const sinceMs of [1_000, 2_000]) {
    await log.maintain((batch) => noteErasure(batch, origin, 3));
    await log.maintain((batch) => requeue(batch, firstErasedBlock(batch), { sinceMs }));
  }
  const block = firstErasedBlock(log.flushed);
  assert.deepEqual(block, { origin, start: 0, sinceMs: 2_000, next: 0 });
  assert.equal(isQueued(log.flushed, block, 2_000), true);
  await log.maintain((batch) => dequeue(batch, block));
  assert.deepEqual([firstErasedBlock(log.flushed), isQueued(log.flushed, block, 2_000)], [undefined, false]);
});
