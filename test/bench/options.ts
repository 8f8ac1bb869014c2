import { parseArgs } from 'node:util';
import type { Benchmark, Setting } from './harness.ts';

export type Listed = Pick<Benchmark, 'name' | 'title' | 'settings'>;

export interface BenchOptions<One extends Listed> {
  readonly chosen: readonly One[];
  readonly writesDocument: boolean;
  /** Fewer and shorter rounds. */
  readonly quick: boolean;
  /** The values that were given for settings of the chosen benchmarks. */
  readonly settings: Readonly<Record<string, number>>;
}

export function help(benchmarks: readonly Listed[]): string {
  const longest = Math.max(...benchmarks.map(({ name }) => name.length));
  return `Measures Grapevine against other implementations, which run in turns with it.

  npm run bench -- [NAME …]    those that are named, or all

${benchmarks.map(({ name, title }) => `  ${name.padEnd(longest)}  ${title}`).join('\n')}

  --quick  fewer and shorter rounds, to compare versions while tuning
  --docs   also writes test/bench/results.md, or the rows of those that are named; a row's command shows --quick
${benchmarks.map(helpOnSettings).join('')}
Prints tables and writes bench-report.json and bench-report.html. Exit code 0 when every must is met, 1 when one is missed, 2 for a
wrong name or option.
`;
}

function helpOnSettings({ name, settings }: Listed): string {
  if (settings === undefined) return '';
  const longest = Math.max(...Object.keys(settings).map((option) => option.length));
  const lines = Object.entries(settings).map(
    ([option, { text, usual }]) => `  --${`${option} N`.padEnd(longest + 2)}  ${text} (${usual})\n`,
  );
  return `\nFor ${name}:\n${lines.join('')}`;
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
      ...Object.fromEntries(settingsOf(benchmarks).map(([option]) => [option, { type: 'string' } as const])),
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
  const { docs, quick, help: _, ...given } = values;
  const settings = Object.entries(given).map(([option, text]) => {
    const [, setting] = settingsOf(chosen).find(([name]) => name === option) ?? [];
    if (setting === undefined) throw new RangeError(`--${option} is for a benchmark that is not named.`);
    if (docs) throw new RangeError(`--docs writes only results with the usual settings; found --${option}.`);
    return [option, numberIn(String(text), option, setting)] as const;
  });
  return { chosen, writesDocument: docs, quick, settings: Object.fromEntries(settings) };
}

function settingsOf(benchmarks: readonly Listed[]): [string, Setting][] {
  return benchmarks.flatMap(({ settings = {} }) => Object.entries(settings));
}

function numberIn(text: string, option: string, { min, max, isWhole = false }: Setting): number {
  const value = text.trim() === '' ? Number.NaN : Number(text);
  if (value >= min && value <= max && (!isWhole || Number.isInteger(value))) return value;
  throw new RangeError(`--${option} is "${text}"; expected a ${isWhole ? 'whole ' : ''}number from ${min} to ${max}.`);
}
