import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { encodeRecord } from '../../core/records/record-bytes.ts';
import { readQueueRecords } from './stored-records.ts';

/** Two logs with 600 records each, and the same clock values. */
async function twoLogs() {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  for (const origin of [new OriginLog('a'), new OriginLog('b')]) {
    const [body] = encodeRecord({ kind: 'claim', claim: { slot: 1, epoch: 1, origin: origin.id, boot: 1 } });
    for (let i = 0; i < 4; i++) await log.commit([origin.segment(Array(150).fill({ topic: queuesTopic, body }))]);
  }
  return log.flushed;
}

test('each record is read once, and other work runs between the pages', async () => {
  const [events, positions] = [[], new Set()];
  for await (const page of readQueueRecords(await twoLogs(), new AbortController().signal)) {
    events.push(page.length);
    setImmediate(() => events.push('other work'));
    for (const { origin, seq } of page) positions.add(`${origin}/${seq}`);
  }
  assert.deepEqual(events, [500, 'other work', 500, 'other work', 200]);
  assert.equal(positions.size, 1_200);
});

test('nothing more is read once the node stops', async () => {
  const stop = new AbortController();
  const pages = readQueueRecords(await twoLogs(), stop.signal);
  await pages.next();
  stop.abort();
  assert.deepEqual(await Array.fromAsync(pages), []);
});

test('a record with a flipped bit is corruption, and is not read as another record', async () => {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const [body] = encodeRecord({ kind: 'claim', claim: { slot: 1, epoch: 1, origin: origin.id, boot: 1 } });
  await log.commit([origin.segment([{ topic: queuesTopic, body }])]);
  const [[key, value]] = disk.scan('segments');
  disk.overwrite('segments', key, [key, value.with(-1, value.at(-1) ^ 2)]);
  await assert.rejects(readQueueRecords(disk, new AbortController().signal).next(), { code: 'DATA_DAMAGED' });
});
