/** One rate of a ramp, and how the cluster did. */
export interface Step {
  /** Requests per second that were offered. */
  readonly rate: number;
  /** Successful responses per second; see `Recorder.perSecond`. */
  readonly perSecond: number;
  /** Null when no request succeeded. */
  readonly p99Ms: number | null;
  readonly errorRate: number;
  /** Why the step missed its goals; null if it met them. */
  readonly missed: 'latency' | 'backlog' | 'errors' | 'limits' | 'generator' | null;
}

/** The result of a ramp. */
export interface Capacity {
  /** The highest rate that met the goals, in requests per second; null if none did. */
  readonly rate: number | null;
  /** In the order in which they ran. */
  readonly steps: readonly Step[];
}

/** Each step has this many times the rate of the previous step. */
const growth = 1.5;
/** Steps between the last good rate and the first bad rate. Two steps leave a gap of about a tenth. */
const bisections = 2;

/** The most steps that a ramp takes, including the step that warms the cluster up. */
export function mostSteps(rate: number, highestRate: number): number {
  return 2 + Math.ceil(Math.log(highestRate / rate) / Math.log(growth)) + bisections;
}

/**
 * Raises the rate until a step misses its goals or has `highestRate`, then narrows the gap. `measure` runs one step,
 * and returns undefined if it was interrupted.
 */
export async function findCapacity(
  rate: number,
  highestRate: number,
  measure: (rate: number) => Promise<Step | undefined>,
): Promise<Capacity> {
  const steps: Step[] = [];
  let good: number | null = null;
  let bad: number | undefined;
  // Code that is not compiled yet would miss the goal at any rate, so the first step does not count.
  if ((await measure(rate)) === undefined) return { rate: null, steps };
  for (let next = rate, left = bisections; ;) {
    const step = await measure(next);
    if (step === undefined) break;
    steps.push(step);
    if (step.missed === null) good = next;
    else bad = next;
    if (good === null || good === highestRate) break;
    next = bad === undefined ? Math.min(highestRate, Math.ceil(good * growth)) : Math.round((good + bad) / 2);
    if (bad !== undefined && (left-- === 0 || next <= good || next >= bad)) break;
  }
  return { rate: good, steps };
}
