/**
 * Runs the cases of the neighbour test whose names match: `--cases 'publish.*end user'`. `--list` only names them.
 * `--open-calls 300` makes the cases in which a service waits shorter.
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { bulkCases, burstCases } from './cases.ts';
import { manyOpenCalls } from './greedy-caller.ts';
import { isFailure, Neighbourhood } from './neighbourhood.ts';

const { values } = parseArgs({
  options: {
    cases: { type: 'string', default: '.' },
    'open-calls': { type: 'string', default: `${manyOpenCalls}` },
    list: { type: 'boolean' },
  },
});
const all = [...(await burstCases()), ...(await bulkCases())];
const cases = all.filter(({ name }) => new RegExp(values.cases).test(name));
const counts = new Map<string, number>();

await using neighbourhood = new Neighbourhood(Number(values['open-calls']));
for (const one of cases) {
  if (values.list) {
    console.log(one.name);
    continue;
  }
  const began = performance.now();
  const result = await neighbourhood.run(one);
  const seconds = ((performance.now() - began) / 1_000).toFixed(1);
  console.log(`${result.verdict.padEnd(9)} ${one.name}: ${seconds} s ${result.details}`);
  counts.set(result.verdict, (counts.get(result.verdict) ?? 0) + 1);
  if (isFailure(result)) process.exitCode = 1;
}
console.log(`${cases.length} cases`, Object.fromEntries(counts));
