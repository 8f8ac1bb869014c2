import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { ErasureWriter } from './erasure-writer.ts';

test("a principal's erasures of several messages take turns, also after a failure, and delay no others", async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const writes = [];
  const publisher = {
    reserveWait: () => undefined,
    awaitReplicas: async () => undefined,
    writeRecords: (requester) => new Promise((resolve, reject) => writes.push({ requester, resolve, reject })),
  };
  const writer = new ErasureWriter(log.views, publisher, { wallMs: () => 0 });
  const erase = (requester, ...digits) => {
    const ids = digits.map((digit) => `${digit}`.repeat(64));
    return writer.erase(requester, ids, { acks: 1, timeoutMs: 0 }, []);
  };
  const begun = async () => {
    await nextTurn();
    return writes.map(({ requester }) => requester);
  };
  const [first, ...others] = [erase('eve', 1, 2), erase('eve', 3, 4), erase('eve', 5), erase('ada', 6, 7)];
  assert.deepEqual(await begun(), ['eve', 'eve', 'ada']);
  writes[0].reject(new Error('the disk is full'));
  await assert.rejects(first, /the disk is full/);
  assert.deepEqual(await begun(), ['eve', 'eve', 'ada', 'eve']);
  for (const { resolve } of writes) resolve({ results: [] });
  await Promise.all(others);
});
