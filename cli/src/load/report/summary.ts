import { table } from '../../terminal/table.ts';
import type { Capacity, Step } from '../generator/ramp.ts';
import type { Latencies } from '../generator/recorder.ts';
import { errorRateName, type LoadReport, type Threshold } from './load-report.ts';

const whyMissed: Readonly<Record<NonNullable<Step['missed']>, string>> = {
  latency: 'the latency goal was missed',
  errors: 'too many requests failed',
  backlog: 'requests piled up, because responses came at a lower rate',
  limits: 'limits refused the load, so the cluster may be able to do more',
  generator: 'the generator itself was late, so the cluster may be able to do more; run it on another machine',
};

/** The report for a terminal. */
export function summary(report: LoadReport): string {
  const { scenario, capacity, target, seconds, succeeded, failed, errorRate, perSecond, generatorLateMs } = report;
  const { p50, p90, p99, p999, max } = printedLatencies(report.latencyMs);
  const kinds = report.requests.map(({ name, succeeded: good, failed: bad, latencyMs }) => {
    const of = printedLatencies(latencyMs);
    return [name, `${good}`, `${bad}`, of.p50, of.p90, of.p99, of.max];
  });
  return [
    `${scenario}: ${describeLoad(report)} for ${Math.round(seconds)} s on ${target}`,
    '',
    table([['requests', 'good', 'failed', 'p50', 'p90', 'p99', 'longest'], ...kinds], undefined),
    '',
    `${succeeded + failed} requests, ${perSecond.toFixed(1)} successful per second, ${failed} failed (${percent(errorRate)})`,
    `latency p50 ${p50} · p90 ${p90} · p99 ${p99} · p99.9 ${p999} · longest ${max}`,
    ...(generatorLateMs === null
      ? []
      : [`the generator sent requests up to ${milliseconds(generatorLateMs)} late (p99)`]),
    ...convergenceLines(report),
    ...report.errors.map(({ code, count }) => `  ${code}: ${count}`),
    ...report.faults.map(({ kind, what, from, to }) => `  ${from.toFixed(1)}–${to.toFixed(1)} s: ${kind} ${what}`),
    ...(capacity === null ? [] : ['', table(stepRows(capacity), undefined), describeCapacity(capacity)]),
    ...(report.refusals.length === 0 ? [] : ['', ...describeRefusals(report)]),
    '',
    ...report.checks.map(({ name, passed, found }) => `${passed === undefined ? '–' : mark(passed)} ${name}: ${found}`),
    ...report.thresholds.map((threshold) => `${mark(threshold.met)} ${describeThreshold(threshold)}`),
  ].join('\n');
}

export function describeLoad({ load, users }: LoadReport): string {
  return users === 1 ? load : `${load}, from ${users} users,`;
}

export function describeThreshold({ name, limit, found, rate }: Threshold): string {
  const print = name === errorRateName ? percent : String;
  return `${name}: ${print(found)} of at most ${print(limit)}${rate === undefined ? '' : `, at ${rate} requests/s`}`;
}

/** One paragraph per limit that refused requests. */
export function describeRefusals({ refusals, succeeded, failed }: LoadReport): string[] {
  return refusals.map(
    ({ code, count, detail, remedy }) =>
      `A limit refused ${percent(count / (succeeded + failed))} of the requests (${code}). ${detail} ${remedy}`,
  );
}

export function describeCapacity({ rate, steps }: Capacity): string {
  const [lowest] = steps.filter(({ missed }) => missed !== null).sort((a, b) => a.rate - b.rate);
  const above = lowest?.missed ? `At ${lowest.rate} requests/s, ${whyMissed[lowest.missed]}.` : undefined;
  if (rate === null)
    return `No capacity was found. ${above ? `${above} Begin with a lower --rate.` : 'No step ended.'}`;
  if (above === undefined) return `Capacity: at least ${rate} requests/s, the highest rate that was tried.`;
  return `Capacity: ${rate} requests/s. ${above}`;
}

/** The steps of a ramp as a table, with a heading. */
export function stepRows({ steps }: Capacity): string[][] {
  const rows = steps.map(({ rate, perSecond, p99Ms, errorRate, missed }) => [
    `${rate}`,
    perSecond.toFixed(1),
    milliseconds(p99Ms ?? undefined),
    percent(errorRate),
    missed === null ? 'met' : `missed: ${missed}`,
  ]);
  return [['requests/s', 'good per s', 'p99', 'failed', 'goals'], ...rows];
}

function mark(passed: boolean): string {
  return passed ? '✔' : '✘';
}

function convergenceLines({ convergence }: LoadReport): string[] {
  if (convergence.length === 0) return [];
  const confirmed = convergence.flatMap(({ ms }) => ms ?? []).toSorted((a, b) => a - b);
  const [median, longest] = [confirmed[Math.floor(confirmed.length / 2)], confirmed.at(-1)].map(milliseconds);
  const missing = convergence.length - confirmed.length;
  return [
    `convergence p50 ${median} · longest ${longest}${missing === 0 ? '' : ` · not confirmed: ${missing} of ${convergence.length}`}`,
  ];
}

/** Formats each latency. */
export function printedLatencies(latencyMs: Latencies | null): Readonly<Record<keyof Latencies, string>> {
  const { p50, p90, p99, p999, max } = latencyMs ?? {};
  return {
    p50: milliseconds(p50),
    p90: milliseconds(p90),
    p99: milliseconds(p99),
    p999: milliseconds(p999),
    max: milliseconds(max),
  };
}

/** Three significant digits; a dash for a missing value. */
export function milliseconds(value: number | undefined): string {
  if (value === undefined) return '–';
  const digits = value >= 100 ? 0 : value >= 10 ? 1 : 2;
  return `${value.toFixed(digits)} ms`;
}

export function percent(share: number): string {
  return `${(share * 100).toFixed(2)} %`;
}
