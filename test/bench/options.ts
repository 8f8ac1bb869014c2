import { parseArgs } from 'node:util';
import type { Benchmark } from './harness.ts';

export type Listed = Pick<Benchmark, 'name' | 'title'>;

export interface BenchOptions<One extends Listed> {
  readonly chosen: readonly One[];
  readonly writesDocument: boolean;
  /** Fewer and shorter rounds. */
  readonly quick: boolean;
}

export function help(benchmarks: readonly Listed[]): string {
  const longest = Math.max(...benchmarks.map(({ name }) => name.length));
  return `Measures Grapevine against other implementations, which run in turns with it.

  npm run bench -- [NAME …]    those that are named, or all

${benchmarks.map(({ name, title }) => `  ${name.padEnd(longest)}  ${title}`).join('\n')}

  --quick  fewer and shorter rounds, to compare versions while tuning
  --docs   also writes test/bench/results.md, or the rows of those that are named; a row's command shows --quick

Prints tables and writes bench-report.json and bench-report.html. Exit code 0 when every must is met, 1 when one is missed, 2 for a
wrong name or option.
`;
}

/** Returns undefined if help was requested. Throws an error that names the wrong argument. */
export function readOptions<One extends Listed>(
  args: readonly string[],
  benchmarks: readonly One[],
): BenchOptions<One> | undefined {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      docs: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return undefined;
  const unknown = positionals.filter((name) => !benchmarks.some((benchmark) => benchmark.name === name));
  if (unknown.length > 0) {
    const known = benchmarks.map(({ name }) => name).join(', ');
    throw new RangeError(`There is no benchmark ${unknown.join(', ')}; expected any of: ${known}.`);
  }
  const chosen = benchmarks.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
  return { chosen, writesDocument: values.docs, quick: values.quick };
}
