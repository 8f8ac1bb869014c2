import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { LoadOptions } from '../options.ts';
import { Backlog } from './backlog.ts';
import { closedLoop } from './closed-loop.ts';
import type { Exchange, ExchangeOutcome } from './exchange.ts';
import { openLoop } from './open-loop.ts';
import { type Capacity, findCapacity, mostSteps, type Step } from './ramp.ts';
import { Recorder } from './recorder.ts';

export interface Generation {
  readonly url: string;
  readonly options: Pick<LoadOptions, 'loop' | 'seconds' | 'maxP99Ms' | 'maxErrorRate'>;
  readonly random: Random;
  readonly next: () => Exchange;
  readonly onOutcome: (outcome: ExchangeOutcome) => void;
  /** Called when a step of a ramp begins. */
  readonly onRate: (rate: number) => void;
}

export interface Generated {
  /** The delay with which requests were sent, at the 99th percentile; null in a closed loop. */
  readonly lateMs: number | null;
  /** Null without a ramp. */
  readonly capacity: Capacity | null;
}

/** The longest time for which requests are sent, in seconds. */
export function plannedSeconds({ loop, seconds }: Pick<LoadOptions, 'loop' | 'seconds'>): number {
  return loop.kind === 'ramp' ? seconds * mostSteps(loop.rate, loop.highestRate) : seconds;
}

/** Sends requests as the options say, until their end or until `signal` aborts. */
export async function generate(generation: Generation, signal: AbortSignal): Promise<Generated> {
  const { url, options, next, onOutcome } = generation;
  const { loop, seconds } = options;
  if (loop.kind === 'closed') {
    await closedLoop({ url, connections: loop.connections, seconds })(next, onOutcome, signal);
    return { lateMs: null, capacity: null };
  }
  if (loop.kind === 'open') {
    return { lateMs: p99Ms(await sendAt(loop.rate, generation, signal)), capacity: null };
  }
  const lateness = latenessHistogram();
  const capacity = await findCapacity(loop.rate, loop.highestRate, async (rate) => {
    generation.onRate(rate);
    const startedMs = performance.now();
    const recorder = new Recorder(startedMs, seconds);
    const backlog = new Backlog(startedMs, seconds);
    const toAll = (outcome: ExchangeOutcome): void => {
      recorder.add(outcome);
      backlog.add(outcome);
      onOutcome(outcome);
    };
    const late = await sendAt(rate, { ...generation, onOutcome: toAll }, signal);
    lateness.add(late);
    return signal.aborted ? undefined : judgeStep(rate, recorder, backlog, p99Ms(late), options);
  });
  return { lateMs: p99Ms(lateness), capacity };
}

/** Returns how late each request was sent. */
async function sendAt(rate: number, generation: Generation, signal: AbortSignal): Promise<RecordableHistogram> {
  const { url, options, random, next, onOutcome } = generation;
  const lateness = latenessHistogram();
  const onLateness = (ms: number): void => lateness.record(Math.max(1, Math.round(ms * 1_000)));
  await openLoop({ url, rate, seconds: options.seconds, random, onLateness })(next, onOutcome, signal);
  return lateness;
}

/** Compares a step with the goals. `lateMs` is the generator's own part of the 99th percentile. */
export function judgeStep(
  rate: number,
  { failed, errorRate, perSecond, latencyMs, refusals }: Recorder,
  backlog: Backlog,
  lateMs: number,
  { maxP99Ms = Number.POSITIVE_INFINITY, maxErrorRate }: Pick<LoadOptions, 'maxP99Ms' | 'maxErrorRate'>,
): Step {
  const step = { rate, perSecond, p99Ms: latencyMs?.p99 ?? null, errorRate };
  if (errorRate > maxErrorRate || step.p99Ms === null) {
    const refused = refusals.reduce((sum, { count }) => sum + count, 0);
    return { ...step, missed: refused > failed / 2 ? 'limits' : 'errors' };
  }
  const isTooSlow = step.p99Ms > maxP99Ms;
  if (!isTooSlow && !backlog.hasKeptGrowing) return { ...step, missed: null };
  if (lateMs > step.p99Ms / 2) return { ...step, missed: 'generator' };
  return { ...step, missed: isTooSlow ? 'latency' : 'backlog' };
}

/** In microseconds. */
function latenessHistogram(): RecordableHistogram {
  return createHistogram({ lowest: 1, highest: 60_000_000, figures: 3 });
}

function p99Ms(lateness: RecordableHistogram): number {
  return lateness.percentile(99) / 1_000;
}
