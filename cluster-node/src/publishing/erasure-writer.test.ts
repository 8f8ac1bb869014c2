import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { ErasureWriter } from './erasure-writer.ts';

async function start() {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const writes = [];
  const publisher = {
    reserveWait: () => undefined,
    awaitReplicas: async () => undefined,
    writeRecords: (requester) => new Promise((resolve, reject) => writes.push({ requester, resolve, reject })),
  };
  const clock = new ManualClock();
  const writer = new ErasureWriter(log.views, publisher, clock);
  const erase = (requester, first, count) => {
    const ids = Array.from({ length: count }, (_, i) => `${first + i}`.padStart(64, '0'));
    return writer.erase(requester, ids, { acks: 1, timeoutMs: 0 }, []);
  };
  const begun = async () => {
    await nextTurn();
    return writes.map(({ requester }) => requester);
  };
  return { writes, erase, begun, clock };
}

test('a principal erases 100 messages at a time, and continues after a failure', async () => {
  const { writes, erase, begun } = await start();
  const first = erase('eve', 0, 100);
  void erase('eve', 100, 100);
  void erase('ada', 200, 100);
  assert.deepEqual(await begun(), ['eve', 'ada']);
  writes[0].reject(new Error('the disk is full'));
  await assert.rejects(first, /the disk is full/);
  assert.deepEqual(await begun(), ['eve', 'ada', 'eve']);
});

for (const { counts, tookMs, pauseMs } of [
  { counts: [100], tookMs: 200, pauseMs: 200 },
  { counts: [100], tookMs: 3_000, pauseMs: 500 },
  { counts: [30, 20], tookMs: 200, pauseMs: 100 },
  { counts: [1], tookMs: 90, pauseMs: 0 },
]) {
  test(`only its principal pauses for ${pauseMs} ms after erasing ${counts} messages in ${tookMs} ms`, async () => {
    const { writes, erase, begun, clock } = await start();
    const first = counts.map((count, i) => erase('eve', 100 * i, count));
    await begun();
    clock.advance(tookMs);
    for (const write of writes.splice(0)) write.resolve({ results: [] });
    await Promise.all(first);
    void erase('ada', 500, 1);
    void erase('eve', 600, 1);
    assert.equal((await begun())[0], 'ada');
    let waitedMs = 0;
    while (!(await begun()).includes('eve') && waitedMs < 1_000) {
      clock.advance(1);
      waitedMs++;
    }
    assert.equal(waitedMs, pauseMs);
  });
}

test('small erasures are written together', async () => {
  const { erase, begun } = await start();
  for (let i = 0; i < 60; i++) void erase('eve', 2 * i, 2);
  assert.equal((await begun()).length, 50);
});

test("a message that waits in one principal's line can be erased by another at once", async () => {
  const { erase, begun } = await start();
  void erase('eve', 0, 100);
  void erase('eve', 100, 100);
  void erase('moderator', 150, 1);
  assert.deepEqual(await begun(), ['eve', 'moderator']);
});

test('a principal whose line is too long is refused, and leaves room for others', async () => {
  const { erase, begun } = await start();
  void erase('eve', 0, 100);
  await assert.rejects(Promise.all(Array.from({ length: 4_096 }, () => erase('eve', 100, 1))), {
    code: 'RATE_LIMITED',
  });
  void erase('ada', 200, 1);
  assert.deepEqual(await begun(), ['eve', 'ada']);
});
