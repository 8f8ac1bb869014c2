import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { archivingNode } from '../../../archive/archiving-node.fixture.ts';
import { MemoryArchive } from '../../../archive/memory-archive.fixture.ts';
import { RecordEraser } from '../../../retention/record-eraser.ts';
import { planDraft } from '../../core/plans/plan-bytes.ts';
import { storedKeys } from '../reading/stored-keys.ts';
import { replacedPlans } from './replaced-plans.ts';

for (const [size, bytes] of Object.entries({ small: 100, large: 100_000 })) {
  test(`a ${size} replaced plan leaves the archive within seconds, although another member is away`, async () => {
    const archive = new MemoryArchive();
    const { log, own, parts, run } = await archivingNode({ archive, erasedEverywhere: async () => new Set() });
    const body = Buffer.from('planned text'.padEnd(bytes));
    const messages = [{ topic: 'cards', author: 'ann', contentType: 'text/plain', headers: {}, body }];
    const plan = planDraft({ slot: 0, epoch: 1, number: 1, validMs: 5_000, messages }, 'node-1');
    await log.commit([own.segment([plan]), own.segment(Array(255).fill({ body: 'other text' }))]);
    await run();
    assert.equal(archive.has('planned text'), true);
    const clock = new ManualClock(hlcMs(startHlc) + 61_000);
    await new RecordEraser({
      ...parts,
      clock,
      records: replacedPlans(() => true, storedKeys(log.views, systemClock, assert.fail)),
    }).run();
    await run(5_000);
    assert.deepEqual([archive.has('planned text'), archive.has('other text')], [false, true]);
  });
}
