import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { seqKey } from '../../store/keys.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { forgetErased } from './erasure.ts';

test('after a repair, the duplicates that the replacement still has stay hidden, and the others are forgotten', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [kept, lost] = ['k', 'l'].map((idempotencyKey) => ({ idempotencyKey }));
  const originals = new OriginLog('a').segment([kept, lost]);
  const laterHlc = originals.segment.head.hlc + 1n;
  await log.commit([originals, new OriginLog('b', laterHlc).segment([kept, lost])]);
  const { segment } = new OriginLog('b', laterHlc).segment([kept, { ...lost, erased: true }]);
  const hidden = () => [0, 1].filter((seq) => log.flushed.get('hidden', seqKey(segment.origin, seq)) !== undefined);
  assert.deepEqual(hidden(), [0, 1]);
  await log.maintain((batch, indexes) => forgetErased(batch, indexes, segment));
  assert.deepEqual(hidden(), [0]);
});
