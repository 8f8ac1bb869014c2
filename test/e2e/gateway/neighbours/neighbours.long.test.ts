/** A sample of the neighbour test. `SEED=7 npm run test:long -- neighbours` draws another one. */
import { test } from 'node:test';
import fc from '../../../fixtures/fast-check.ts';
import { burstCases } from './cases.ts';
import { checkCases } from './check-cases.ts';
import { fewOpenCalls } from './greedy-caller.ts';
import { states } from './site.ts';

const casesOfState = 6;

const all = await burstCases();
const [shuffled] = await fc.sample(fc.shuffledSubarray(all, { minLength: all.length }), { numRuns: 1 });

for (const state of states) {
  const cases = shuffled.filter((one) => one.state === state);
  test(`a greedy caller does not harm its neighbour, with ${state}`, (context) =>
    checkCases(context, cases, fewOpenCalls, casesOfState));
}
