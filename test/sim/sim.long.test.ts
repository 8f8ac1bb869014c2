import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { describe, it } from 'node:test';
import { SafetyViolation } from './check/violation.ts';
import { StoredDisk } from './disk/stored-disk.ts';
import { drawPlan } from './plan/draw-plan.ts';
import { planFromJson, planFromWord, planToJson, planToWord } from './plan/plan.ts';
import { runPlan } from './run-plan.ts';
import { outcomeOf } from './sweep/outcome.ts';
import { sweep } from './sweep/sweep.ts';

const short = { nodes: 3, endMs: 3_000 };

describe('the simulator', () => {
  it('produces the same trace for a seed in every thread, and different traces for different seeds', async () => {
    const overrides = { endMs: 4_000 };
    const { traceHashes } = await sweep({ from: 7, count: 2, overrides, jobs: 2 });
    const here = await outcomeOf(drawPlan(7, overrides));
    assert.equal(traceHashes.get(7), here.traceHash);
    assert.notEqual(traceHashes.get(8), here.traceHash);
  });

  it('produces the same trace for a plan read back from JSON', async () => {
    const plan = drawPlan(9, { endMs: 2_000 });
    const hashes = [plan, planFromJson(planToJson(plan)), planFromWord(planToWord(plan))].map(
      async (read) => (await outcomeOf(read)).traceHash,
    );
    assert.equal(new Set(await Promise.all(hashes)).size, 1);
  });

  it('keeps every guarantee over many seeds', async () => {
    const summary = await sweep({ from: 1, count: 24, overrides: { endMs: 3_000 }, jobs: availableParallelism() });
    assert.deepEqual(summary.failures, []);
    assert.ok(summary.acknowledged > 500);
  });

  it('keeps every guarantee without pushes', async () => {
    for (const seed of [1, 2, 3]) {
      const { failure, acknowledged, traceHash } = await outcomeOf(drawPlan(seed, { ...short, pushes: false }));
      assert.equal(failure, undefined);
      assert.ok(acknowledged > 0);
      if (seed === 1) assert.notEqual(traceHash, (await outcomeOf(drawPlan(seed, short))).traceHash);
    }
  });

  it('converges in a cluster of one', async () => {
    const { failure, acknowledged } = await outcomeOf(drawPlan(1, { nodes: 1, endMs: 2_000, faults: ['crash'] }));
    assert.equal(failure, undefined);
    assert.ok(acknowledged > 0);
  });

  it('detects a disk that reports a flush too early', async () => {
    class LyingDisk extends StoredDisk {
      override commit(): Promise<void> {
        return Promise.resolve();
      }
    }
    const { error } = await runPlan(drawPlan(1, { nodes: 3, endMs: 4_000 }), (schedule) => new LyingDisk(schedule));
    assert.ok(error instanceof SafetyViolation);
  });
});
