import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { checkActs } from '../acts/all-acts.ts';
import { planFromJson } from '../plan/plan.ts';
import { outcomeOf } from '../sweep/outcome.ts';

/** Adds a test for each plan in a directory. */
export function replayPlans(directory: string): void {
  describe('plans that once broke a guarantee', () => {
    for (const file of globSync('*.json', { cwd: directory })) {
      it(`break none any more: ${file.replace('.json', '').replaceAll('-', ' ')}`, async () => {
        const plan = planFromJson(readFileSync(join(directory, file), 'utf8'));
        checkActs(plan);
        assert.equal((await outcomeOf(plan)).failure, undefined);
      });
    }
  });
}
