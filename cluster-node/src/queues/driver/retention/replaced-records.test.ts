import assert from 'node:assert/strict';
import { it } from 'node:test';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { keepMs, RecordEraser } from '../../../retention/record-eraser.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { refusalDrafts, refusedCall } from '../../core/plans/refusals.ts';
import { KnownRecords } from '../../core/records/known-records.ts';
import { encodeRecord } from '../../core/records/record-bytes.ts';
import { readQueueRecords } from '../reading/stored-records.ts';
import { replacedRecords } from './replaced-records.ts';

it('erases obsolete records after an hour, and nothing else', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const startMs = Number(startHlc >> 16n);
  const recordsOf = (slot: number) =>
    encodeRecord({ kind: 'claim', claim: { slot, epoch: 1, origin: origin.id, boot: 1 } }).map((body) => ({
      topic: queuesTopic,
      body,
    }));
  await log.commit([origin.segment([{ topic: 'jobs' }, ...recordsOf(1), ...recordsOf(2), { topic: 'jobs' }])]);
  for (let slot = 3; slot < 40; slot++) await log.commit([origin.segment(recordsOf(slot))]);
  const clock = new ManualClock(startMs + keepMs - 1_000);
  const eraser = new RecordEraser({
    store: log,
    hash: nodeTreeHash,
    records: replacedRecords(({ record }) => record.kind === 'claim' && record.claim.slot % 2 === 1),
    clock,
    logger: createLogger({ name: 'test', level: 'silent' }),
    onCorruption: (corruption) => assert.fail(corruption),
  });
  const slots = async () => {
    const pages = await Array.fromAsync(readQueueRecords(log.flushed, new AbortController().signal));
    return pages.flat().map(({ record }) => record.kind === 'claim' && record.claim.slot);
  };
  await eraser.run();
  assert.equal((await slots()).length, 39);
  clock.advance(60_000);
  await eraser.run();
  assert.deepEqual(
    await slots(),
    Array.from({ length: 19 }, (_, i) => 2 * i + 2),
  );
  assert.equal(log.views.topic('jobs')?.count, 2);
});

it('refusals are obsolete only after their time, by the clocks of most members', () => {
  const atMs = 1_700_000_000_000;
  const [entry] = refusalDrafts([refusedCall('ada', [])], atMs, 'node-1');
  const isObsolete = (usualMinutes, ownMinutes) => {
    const known = new KnownRecords(() => atMs + usualMinutes * 60_000);
    return replacedRecords((record) => known.isObsolete(record)).isObsolete(entry, atMs + ownMinutes * 60_000);
  };
  assert.deepEqual([isObsolete(10.5, 10.5), isObsolete(1, 120), isObsolete(12, 12)], [false, false, true]);
});
