import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { seqKey } from '../../store/keys.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { SegmentCache } from './segment-cache.ts';

test('short messages count with the memory of their decoded form, not only with their stored bytes', async () => {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const [segments, length] = [60, 250];
  for (let i = 0; i < segments; i++)
    await log.commit([origin.segment(Array.from({ length }, () => ({ body: 'hello' })))]);
  const cache = new SegmentCache(disk, nodeTreeHash);
  const read = (seq: number) => cache.entry(origin.id, seq - (seq % length), seq);
  const entries = Array.from({ length: segments * length }, (_, seq) => read(seq));
  assert.equal(read(entries.length - 1_000), entries.at(-1_000), 'recent entries are cached');
  assert.notEqual(read(0), entries[0], 'the oldest one was evicted');
  assert.deepEqual(read(0), entries[0]);
});

test('a single entry of each segment is cached without its neighbours', async () => {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  // Together, the segments are larger than the cache.
  const [segments, length] = [150, 20];
  for (let i = 0; i < segments; i++)
    await log.commit([origin.segment(Array.from({ length }, (_, at) => ({ body: `${i} ${at}`.padEnd(3_000) })))]);
  const cache = new SegmentCache(disk, nodeTreeHash);
  const read = (i: number) => cache.entry(origin.id, i * length, i * length + 7);
  const entries = Array.from({ length: segments }, (_, i) => read(i));
  assert.equal(Buffer.from(entries[3].entry.body).toString().trim(), '3 7');
  assert.equal(read(0), entries[0]);
});

test('an entry is found whose id was added to the tile that the cache has', async () => {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const cache = new SegmentCache(disk, nodeTreeHash);
  for (const [seq, body] of ['first', 'second'].entries()) {
    await log.commit([origin.segment([{ body }])]);
    assert.equal(Buffer.from(cache.entry(origin.id, seq, seq).entry.body).toString(), body);
  }
});

test('an entry that is unlikely to be read again is not kept, and is forgotten with its segment', async () => {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  for (const body of ['old', 'new']) await log.commit([origin.segment([{ body }])]);
  const cache = new SegmentCache(disk, nodeTreeHash);
  const kept = cache.entry(origin.id, 1, 1);
  const readOld = () => cache.entry(origin.id, 0, 0, 'unlikely');
  const first = readOld();
  assert.equal(cache.entry(origin.id, 1, 1, 'unlikely'), kept);
  const second = readOld();
  assert.notEqual(second, first);
  assert.deepEqual(second, first);
  cache.forget(seqKey(origin.id, 0));
  assert.notEqual(readOld(), second);
});
