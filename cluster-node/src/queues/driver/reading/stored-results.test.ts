import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { deadLetterDraft } from '../dead-letters.ts';
import { StoredResults } from './stored-results.ts';

test('a dead letter tells how its job has ended, unless it is that of one run of a cron job', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  await log.commit([
    origin.segment([{ topic: 'jobs' }, { topic: 'jobs', headers: { 'grapevine-cron': '* * * * *' } }]),
  ]);
  const jobs = [0, 1].map((seq) => ({ origin: origin.id, seq }));
  const failure = { group: 'jobs', reason: 'no', attempts: 2 };
  await log.commit([origin.segment(jobs.map(({ seq }) => deadLetterDraft(failure, log.views.entry(origin.id, seq))))]);
  const results = new StoredResults({ store: log.flushed, views: log.views });
  assert.deepEqual(
    jobs.map((job) => results.deadLetterOf('jobs', job)),
    [{ state: 'dead', attempts: 2, reason: 'no' }, undefined],
  );
});
