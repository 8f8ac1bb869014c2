import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { bulkCases, burstCases, type Case, type Load } from './cases.ts';
import { manyOpenCalls } from './greedy-caller.ts';
import { isFailure, Neighbourhood } from './neighbourhood.ts';
import type { State } from './site.ts';

/** Runs each case as a subtest, until `count` of them were within the scopes of their caller. */
export async function checkCases(
  context: TestContext,
  cases: readonly Case[],
  openCalls: number,
  count = Infinity,
): Promise<void> {
  await using neighbourhood = new Neighbourhood(openCalls);
  let permitted = 0;
  for (const one of cases) {
    if (permitted === count) break;
    await context.test(one.name, async () => {
      const result = await neighbourhood.run(one);
      if (result.verdict !== 'forbidden') permitted++;
      assert.ok(!isFailure(result), `${result.verdict} ${result.details}`);
    });
  }
  assert.ok(permitted > 0, 'every operation was forbidden');
}

/** Runs a quarter of all bursts. One test file with all of them would count as hanging. */
export async function checkAllCasesOf(context: TestContext, caller: Load['caller'], state: State): Promise<void> {
  const cases = (await burstCases()).filter((one) => one.load.caller === caller && one.state === state);
  await checkCases(context, cases, manyOpenCalls);
}

export async function checkBulkCasesIn(context: TestContext, state: State): Promise<void> {
  const cases = (await bulkCases()).filter((one) => one.state === state);
  await checkCases(context, cases, manyOpenCalls);
}
