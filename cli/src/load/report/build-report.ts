import type { Check } from '../checks/check.ts';
import type { Generated } from '../generator/generate.ts';
import type { Recorder } from '../generator/recorder.ts';
import type { Loop } from '../options.ts';
import type { LoadRun } from '../prepare-run.ts';
import { errorRateName, type LoadReport, type Threshold } from './load-report.ts';

export interface Findings
  extends Generated,
    Pick<LoadReport, 'at' | 'users' | 'convergence' | 'faults' | 'checks' | 'interrupted'> {
  readonly recorder: Recorder;
}

export function buildReport({ options, profile, target, machine }: LoadRun, findings: Findings): LoadReport {
  const { loop, chaos } = options;
  const { recorder, lateMs, ...rest } = findings;
  const { succeeded, failed, errorRate, latencyMs, failures, refusals } = recorder;
  const thresholds = thresholdsOf(options, findings);
  // A run that was interrupted before its first request needs no responses.
  const isSilent = succeeded === 0 && (failed > 0 || !findings.interrupted);
  const silence: Check = { name: 'requests get responses', passed: false, found: 'none did' };
  const checks = isSilent ? [...findings.checks, silence] : findings.checks;
  return {
    machine,
    target: target.description,
    scenario: (profile.mix && options.profile) ?? options.scenario,
    load: describeLoop(loop),
    chaos,
    seconds: recorder.loadSeconds,
    succeeded,
    failed,
    errorRate,
    perSecond: recorder.perSecond,
    latencyMs,
    generatorLateMs: lateMs,
    requests: recorder.kinds(),
    errors: Object.entries(failures)
      .map(([code, count]) => ({ code, count }))
      .sort((a, b) => b.count - a.count),
    refusals,
    sliceSeconds: recorder.sliceSeconds,
    slices: recorder.slices(),
    ...rest,
    checks,
    thresholds,
    passed: thresholds.every(({ met }) => met) && checks.every(({ passed, isOptional }) => passed ?? isOptional),
  };
}

function describeLoop(loop: Loop): string {
  if (loop.kind === 'closed') return `${loop.connections} clients, closed loop`;
  return `${loop.kind === 'ramp' ? 'a ramp from ' : ''}${loop.rate} requests/s, open loop`;
}

/** A ramp exceeds the thresholds on purpose. So a ramp is judged by its best step, or else by its first. */
function thresholdsOf({ maxErrorRate, maxP99Ms }: LoadRun['options'], { recorder, capacity }: Findings): Threshold[] {
  const step = capacity?.steps.find(({ rate }) => rate === capacity.rate) ?? capacity?.steps[0];
  const { errorRate, p99Ms } = step ?? { errorRate: recorder.errorRate, p99Ms: recorder.latencyMs?.p99 ?? null };
  return [
    limited(errorRateName, maxErrorRate, errorRate),
    ...(maxP99Ms === undefined || p99Ms === null ? [] : [limited('p99 in milliseconds', maxP99Ms, p99Ms)]),
  ].map((threshold) => (step === undefined ? threshold : { ...threshold, rate: step.rate }));
}

function limited(name: string, limit: number, found: number): Threshold {
  const rounded = Math.round(found * 10_000) / 10_000;
  return { name, limit, found: rounded, met: found <= limit };
}
