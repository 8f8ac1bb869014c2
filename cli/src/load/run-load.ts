import { setTimeout as delay } from 'node:timers/promises';
import type { Check } from './checks/check.ts';
import { checkEffects } from './checks/check-effects.ts';
import { watchConvergence } from './checks/convergence.ts';
import { type Generation, generate, plannedSeconds } from './generator/generate.ts';
import { Recorder } from './generator/recorder.ts';
import { type LoadRun, prepareRun } from './prepare-run.ts';
import { buildReport } from './report/build-report.ts';
import type { LoadReport } from './report/load-report.ts';
import { printedLatencies } from './report/summary.ts';
import { breakThings, type Fault } from './target/faults.ts';

/** Interval between two reports of progress, in milliseconds. */
const progressMs = 250;

/** Puts load on the target for the whole duration or until `signal` aborts, then checks the cluster's guarantees. */
export async function runLoad(run: LoadRun, signal: AbortSignal): Promise<LoadReport> {
  const { options, target, random, onEvent } = run;
  const at = new Date().toISOString();
  await using resources = new AsyncDisposableStack();
  const runId = `${at.replaceAll(/\D/g, '').slice(0, 14)}-${random.below(1_000_000)}`;
  const prepared = await prepareRun(run, runId, resources, signal);
  const { api, nodes, traffic, users, next } = prepared;

  const planned = plannedSeconds(options);
  const startedMs = performance.now();
  const now = (): number => (performance.now() - startedMs) / 1_000;
  const recorder = new Recorder(startedMs, planned);
  const faults: Fault[] = [];
  const under = new Set<string>();
  // The steps of a ramp wait for their last responses, so its end is not known in advance.
  if (options.loop.kind === 'ramp') recorder.endLoadAt(Number.POSITIVE_INFINITY);
  const over = new AbortController();
  const stop = AbortSignal.any([signal, over.signal]);
  const endLoad = (): void => recorder.endLoadAt(Math.min(recorder.loadSeconds, now()));
  if (signal.aborted) endLoad();
  signal.addEventListener('abort', endLoad, { once: true });
  let timeAt = (at: number): string =>
    at <= planned ? `${at} of ${planned} s` : `${at} s, waiting for the last responses`;
  const generation: Generation = {
    ...{ url: target.url, options, random, next },
    onOutcome: (outcome) => recorder.add(outcome),
    onRate: (rate) => {
      timeAt = (at) => `${at} s, at ${rate} requests/s`;
    },
  };
  const load = generate(generation, stop).finally(() => {
    signal.removeEventListener('abort', endLoad);
    if (options.loop.kind === 'ramp') endLoad();
    over.abort();
  });
  const probe = { api, traffic, seconds: planned, now };
  const [generated, convergence, unendedFaults] = await Promise.all([
    load,
    nodes === undefined ? [] : watchConvergence({ ...probe, nodes }, stop),
    breakTarget(run, now, under, faults, stop),
    showProgress(run, recorder, () => timeAt(Math.round(now())), under, stop),
    // When one of these tasks fails, the other tasks are aborted.
  ]).finally(() => over.abort());
  onEvent('checking the stored messages');
  const checks = [...unendedFaults, ...(await checkEffects(prepared))];
  const findings = { at, users, recorder, convergence, faults, checks, interrupted: signal.aborted };
  return buildReport(run, { ...findings, ...generated });
}

/**
 * Causes faults in the temporary cluster as the options say. `under` has the current faults, `faults` the past faults.
 * Returns a failed check when a fault could not be ended, so that the rest of the run is still reported.
 */
async function breakTarget(
  { options, target, random, onEvent }: LoadRun,
  now: () => number,
  under: Set<string>,
  faults: Fault[],
  stop: AbortSignal,
): Promise<Check[]> {
  if (options.chaos.length === 0 || !('cluster' in target)) return [];
  const { cluster, network } = target;
  const onBegin = (what: string): void => {
    under.add(what);
    onEvent(`${now().toFixed(1)} s: ${what}`);
  };
  const onEnd = (fault: Fault): void => {
    const what = `${fault.kind} ${fault.what}`;
    faults.push(fault);
    under.delete(what);
    onEvent(`${now().toFixed(1)} s: ${what} is over`);
  };
  try {
    await breakThings({ cluster, network, kinds: options.chaos, random, now, onBegin, onEnd }, stop);
    return [];
  } catch (error) {
    return [
      { name: 'every fault ended', passed: false, found: `${[...under].join(', ')}: ${(error as Error).message}` },
    ];
  }
}

async function showProgress(
  { onProgress }: LoadRun,
  recorder: Recorder,
  time: () => string,
  under: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const { succeeded, failed } = recorder;
    const { p50, p99 } = printedLatencies(recorder.latencyMs);
    const faults = under.size === 0 ? '' : `, ${[...under].join(', ')}`;
    onProgress(`${time()}: ${succeeded} responses, p50 ${p50}, p99 ${p99}, ${failed} failed${faults}`);
    await delay(progressMs, undefined, { signal }).catch(() => {});
  }
}
