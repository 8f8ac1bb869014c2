import assert from 'node:assert/strict';
import { it } from 'node:test';
import { newQueuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { keepMs, RecordEraser } from '../../../retention/record-eraser.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { walkForward } from '../../../views/postings.ts';
import { jsonRecord } from '../../../views/records/json-record.ts';
import { NewQueues } from './new-queues.ts';

it('erases the notes of queues with a group, and those of empty topics but the newest 100', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const notes = Array.from({ length: 130 }, (_, i) => jsonRecord(newQueuesTopic, 'node:a', [`queue-${i}`]));
  await log.commit([new OriginLog('a').segment(notes)]);
  const clock = new ManualClock(Number(startHlc >> 16n) + 2 * keepMs);
  const driver = { hasStarted: true, queues: { known: { groups: { mention: (topic) => topic === 'queue-129' } } } };
  const views = { topic: (topic) => ({ count: ['queue-3', 'queue-129'].includes(topic) ? 1 : 0 }) };
  await new RecordEraser({
    store: log,
    hash: nodeTreeHash,
    records: new NewQueues({ driver, views }).expiringNotes,
    clock,
    onCorruption: assert.fail,
  }).run();
  const left = Array.from(walkForward(log.flushed, newQueuesTopic), ({ seq }) => seq);
  assert.deepEqual(left, [3, ...Array.from({ length: 99 }, (_, i) => 30 + i)]);
});
