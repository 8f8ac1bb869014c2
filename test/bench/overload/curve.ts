/** Measures one load at its peak, and beyond. */
import { setTimeout as delay } from 'node:timers/promises';
import { median } from '../harness.ts';
import { Generator, type Outcome, type Target, unsent } from './generator.ts';
import { checkHealth } from './health-checks.ts';
import type { Load } from './loads.ts';

/** The peak is the best rate of these numbers of open requests. */
const concurrencies = [32, 256];
const refusals = new Set(['OVERLOADED', 'RATE_LIMITED']);

export interface Plan {
  /** The multiples of the peak that are offered, one after the other. */
  readonly factors: readonly number[];
  /** The duration of each. */
  readonly stepMs: number;
  /** Time from the end of the last load until the latency is measured again. */
  readonly recoveryMs: number;
}

export interface Step {
  /** Requests per second that were sent. Fewer than were due if the generator ran out of connections. */
  readonly sent: number;
  /** Successful calls per second, as long as the load lasted. */
  readonly successful: number;
  readonly refused: number;
  /** The results of the calls and health checks that neither succeeded nor were refused. */
  readonly failures: readonly string[];
  /** The 99th percentile of refusals, and the slowest health check. */
  readonly refusalMs: number;
  readonly healthMs: number;
}

export interface Curve {
  /** Successful calls per second. */
  readonly peak: number;
  readonly steps: readonly Step[];
  readonly lost: number;
  /** The median latency of single calls, before and after the load. Infinite if most of them fail. */
  readonly beforeMs: number;
  readonly afterMs: number;
}

/** `others` are the ports of further processes whose health is checked. */
export async function measureCurve(load: Load, target: Target, others: readonly number[], plan: Plan): Promise<Curve> {
  using generator = new Generator(target, load.requestOf);
  const acknowledged: number[] = [];
  const run = async (ms: number, send: () => Promise<Outcome[]>) => {
    const endMs = performance.now() + ms;
    const outcomes = await send();
    const good = outcomes.filter(({ result }) => result === 'ok');
    for (const { number } of good) acknowledged.push(number);
    const doneMs = load.doneMs ?? good.map(({ endedMs }) => endedMs);
    const successful = (1_000 * doneMs.filter((atMs) => atMs > endMs - ms && atMs <= endMs).length) / ms;
    return { outcomes, successful, endMs };
  };
  const latency = async (): Promise<number> => {
    const { outcomes } = await run(1_000, () => generator.openLoop(50, 1_000));
    return median(outcomes.map((outcome) => (outcome.result === 'ok' ? durationOf(outcome) : Infinity)));
  };

  // Warms up the compilers.
  for (const concurrency of concurrencies) await run(plan.stepMs, () => generator.closedLoop(concurrency, plan.stepMs));
  let peak = 0;
  for (const concurrency of concurrencies) {
    await load.workOff?.(acknowledged);
    const ms = plan.stepMs / 2;
    peak = Math.max(peak, (await run(ms, () => generator.closedLoop(concurrency, ms))).successful);
  }
  await load.workOff?.(acknowledged);
  const beforeMs = await latency();
  const steps: Step[] = [];
  let quietSinceMs = 0;
  for (const factor of plan.factors) {
    await load.workOff?.(acknowledged);
    const [{ outcomes, successful, endMs }, checks] = await Promise.all([
      run(plan.stepMs, () => generator.openLoop(factor * peak, plan.stepMs)),
      checkHealth({ gateway: target, others, ms: plan.stepMs }),
    ]);
    steps.push({ successful, ...summaryOf(outcomes, checks, plan.stepMs) });
    quietSinceMs = endMs;
  }
  await delay(Math.max(0, quietSinceMs + plan.recoveryMs - performance.now()));
  const afterMs = await latency();
  await load.workOff?.(acknowledged);
  return { peak, steps, lost: await load.countLost(acknowledged), beforeMs, afterMs };
}

function summaryOf(outcomes: readonly Outcome[], checks: readonly Outcome[], ms: number): Omit<Step, 'successful'> {
  const sent = outcomes.filter(({ result }) => result !== unsent);
  const refusalTimes = Float64Array.from(sent.filter(({ result }) => refusals.has(result)).map(durationOf)).sort();
  const failed = [...sent.filter(({ result }) => !refusals.has(result)), ...checks];
  return {
    sent: (1_000 * sent.length) / ms,
    refused: refusalTimes.length,
    failures: failed.map(({ result }) => result).filter((result) => result !== 'ok'),
    refusalMs: refusalTimes[Math.floor(0.99 * refusalTimes.length)] ?? 0,
    healthMs: Math.max(...checks.map(durationOf)),
  };
}

function durationOf({ dueMs, endedMs }: Outcome): number {
  return endedMs - dueMs;
}
