import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { eraseByAge, erasePostponed } from './by-age.ts';
import { resumeProgress } from './progress.ts';
import { RetentionRules } from './rules.ts';
import { Slice } from './slice.ts';

test('a young job does not expire, whichever byte of its segment is corrupted', async () => {
  const checked = new OriginLog('a').segment([{ topic: 'orders' }]);
  const { bytes, head } = checked.segment;
  const expiry = { rules: new RetentionRules([{ topics: '*', maxAgeSeconds: 60 }]), nowMs: hlcMs(head.hlc) };
  for (const at of bytes.keys()) {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    await log.commit([checked]);
    const [[key, value]] = disk.scan('segments');
    disk.overwrite('segments', key, [key, value.with(at, 0)]);
    await log.maintain((batch, indexes) => {
      resumeProgress(batch, expiry.rules.digest(), expiry.nowMs);
      const slice = new Slice(batch, indexes, nodeTreeHash, { isNeeded: () => true });
      eraseByAge(slice, expiry);
      erasePostponed(slice, expiry, undefined);
      assert.deepEqual(slice.unfinished, [], `byte ${at}`);
    });
  }
});
