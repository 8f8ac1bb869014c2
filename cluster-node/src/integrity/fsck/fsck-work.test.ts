import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { checkData } from './fsck.ts';
import { Problems } from './problems.ts';

const perSegment = 200;

/** Checks a store with one run of each index for each segment, before merges. Returns what was read and reported. */
async function checked(segments) {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  for (let i = 0; i < segments; i++) {
    const messageOf = (_, j) => ({ topic: `rooms/${j % 5}`, key: `${j}`, idempotencyKey: `${i} ${j}` });
    await log.commit([origin.segment(Array.from({ length: perSegment }, messageOf))]);
    await log.maintain((batch, indexes) => indexes.flush(batch));
  }
  const read = { runs: 0, segments: 0 };
  const count = (table) => {
    if (table in read) read[table] += 1;
  };
  const reader = {
    get(table, key) {
      count(table);
      return disk.get(table, key);
    },
    range(table, range) {
      count(table);
      return disk.range(table, range);
    },
  };
  const problems = new Problems();
  const reports = [];
  checkData(reader, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, problems, (one) => reports.push(one));
  assert.deepEqual(problems.list(), []);
  return { read, chunks: disk.count('runs'), reports };
}

test('a check reads each chunk of the indexes once, and no segment for a single message', async () => {
  for (const segments of [3, 27]) {
    const { read, chunks } = await checked(segments);
    assert.equal(read.runs, chunks);
    assert.ok(read.segments <= 2 * segments + 10, `${read.segments} reads of ${segments} segments`);
  }
});

test('a check reports its progress', async () => {
  const { reports } = await checked(22);
  assert.deepEqual(reports[0], { step: 'checking entries', done: 4_200, total: 4_400 });
});
