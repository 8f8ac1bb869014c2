import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { StoredHeads } from '../stored-heads.ts';
import { ReadProgress } from './read-progress.ts';
import { unreadFrom } from './unread-from.ts';

test('finds the first unread entry of a log that was inactive, whatever its length', async () => {
  const { disk, log } = await MemoryLogStore.open(nodeTreeHash);
  const [silent, busy] = [new OriginLog('silent'), new OriginLog('busy')];
  for (let i = 0; i < 30; i++) await log.commit([silent.segment([{}, {}, {}], startHlc + BigInt(10 * i))]);
  const read = log.views.reach().clocks;
  const end = startHlc + 1_000_000n;
  await log.commit([busy.segment([{}], end)]);
  const position = { hlc: end, origin: busy.id, seq: 0 };
  const startAfter = (clocks = read): bigint =>
    unreadFrom(
      disk,
      new StoredHeads(disk, log.closedLogs),
      new ReadProgress(position, ReadProgress.none.upTo(position, clocks)),
    ).hlc - startHlc;
  const atEnd = 1_000_000n - 1n;
  assert.equal(startAfter(log.views.reach().clocks), atEnd);
  for (let i = 0; i < 50; i++) await log.commit([silent.segment([{}, {}], startHlc + 500_000n + BigInt(10 * i))]);
  // One tick before the first new entry.
  assert.equal(startAfter(), 499_999n);
  // Inside a segment, between two segments, and before the first segment.
  for (const [known, from] of [
    [11n, 11n],
    [12n, 19n],
    [13n, 19n],
    [0n, 0n],
  ] as const) {
    assert.equal(startAfter(new Map([[silent.id, startHlc + known]])), from);
  }
  assert.equal(startAfter(new Map()), -1n);
});
