/** `npm run cost`: counts the work of the main paths. test/README.md has its options. */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { z } from 'zod';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { excessesOf, readBudget, stableCounts, writeBudget } from './budget.ts';
import { type Cost, countPaths } from './count-paths.ts';

/** Earlier releases lack some of the paths. */
const releaseSchema = z.enum(['0.5.0', '0.6.0', '0.7.0']).optional();
/** These run at the same time, to show which counts change on a busy machine. */
const busyRuns = 3;

const { values } = parseArgs({ options: { release: { type: 'string' }, write: { type: 'boolean' } } });
const release = releaseSchema.parse(values.release);
if (release !== undefined && values.write) throw new RangeError('Expected --release or --write, found both.');

const costs = await countPaths(release && releasedCheckout(release));
print(costs);
if (values.write) {
  const busy = await Promise.all(Array.from({ length: busyRuns }, () => countPaths()));
  const budget = stableCounts([costs, ...busy]);
  const dropped = new Set(readBudget().keys()).difference(budget);
  for (const name of dropped) console.log(`The budget no longer has ${name}.`);
  writeBudget(budget);
} else if (release === undefined) {
  const excesses = excessesOf([costs], readBudget());
  console.log(excesses.length === 0 ? 'All counts are within the budget.' : excesses.join('\n'));
  process.exitCode = excesses.length === 0 ? 0 : 1;
}

function print(all: readonly Cost[]): void {
  const rowOf = ({ usual, mean }: Cost) => ({
    KB: Math.round(usual.bytes / 1_000),
    'mean KB': Math.round(mean.bytes / 1_000),
    promises: usual.promises,
    'system calls': usual.systemCalls,
    requests: usual.requests,
  });
  console.table(Object.fromEntries(all.map((cost) => [`${cost.path}: ${cost.role}`, rowOf(cost)])));
}
