import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { everything } from '../store/keys.ts';
import { eraseEntries } from '../views/erasure/erasure.ts';
import { erasureRecord } from '../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { Eraser } from './eraser.ts';
import { ResultSweeper } from './result-sweeper.ts';

/** A store with two jobs and their results. `addResult` commits one more. */
async function storeWithResults() {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const [author, owner] = [new OriginLog('a'), new OriginLog('b')];
  const jobs = author.segment([{ body: 'first' }, { body: 'second' }]);
  const ids = [0, 32].map((at) => toHex(jobs.leafHashes.subarray(at, at + 32)));
  await log.commit([jobs]);
  const addResult = (job, body) => log.commit([owner.segment([{ topic: resultsTopic, key: ids[job], body }])]);
  await addResult(0, 'result 0');
  await addResult(1, 'result 1');
  const logger = createLogger({ name: 'test', level: 'silent' });
  const parts = { store: log, hash: nodeTreeHash, clock: new ManualClock(), logger, onCorruption: assert.fail };
  const onDisk = () =>
    Buffer.concat(Array.from(disk.range('segments', everything), ([, value]) => value))
      .toString('latin1')
      .match(/result \d/g);
  return { log, author, jobs, ids, addResult, parts, onDisk };
}

test('erasing a job erases its results, also one that arrives later', async () => {
  const { log, author, ids, addResult, parts, onDisk } = await storeWithResults();
  const eraser = new Eraser({ ...parts, erasures: log.erasures });
  await log.commit([author.segment([erasureRecord('ann', [{ id: ids[0], topic: 'news' }])])]);
  while (await eraser.slice());
  assert.deepEqual(onDisk(), ['result 1']);
  await addResult(0, 'result 2');
  while (await eraser.slice());
  assert.deepEqual(onDisk(), ['result 1']);
});

test('the results of a job that retention has erased follow it, and those of a job that has not arrived stay', async () => {
  const { log, jobs, ids, addResult, parts, onDisk } = await storeWithResults();
  ids.push('f'.repeat(64));
  await addResult(2, 'result 2');
  await log.maintain((batch, indexes) => eraseEntries(batch, indexes, nodeTreeHash, jobs.segment, [1]));
  await addResult(1, 'result 3');
  await new ResultSweeper(parts).run();
  assert.deepEqual(onDisk(), ['result 0', 'result 2']);
});
