import type { Check } from '../checks/check.ts';
import type { Convergence } from '../checks/convergence.ts';
import type { Capacity } from '../generator/ramp.ts';
import type { KindSummary, Latencies, Slice } from '../generator/recorder.ts';
import type { Refusal } from '../generator/refusals.ts';
import type { Fault } from '../target/faults.ts';
import type { Machine } from './machine.ts';

/** The name of the threshold whose numbers are shares, from 0 to 1. */
export const errorRateName = 'share of failed requests';

/** A limit from the options. */
export interface Threshold {
  readonly name: string;
  readonly limit: number;
  readonly found: number;
  readonly met: boolean;
  /** In a ramp, the rate of the step that was judged. */
  readonly rate?: number;
}

/** All results of a run: `load-report.json`. Times in seconds from the start of the run, latencies in milliseconds. */
export interface LoadReport {
  /** When the run began. */
  readonly at: string;
  readonly machine: Machine;
  readonly target: string;
  /** The name of the scenario, or the file of the profile that has the mix. */
  readonly scenario: string;
  /** Number of end users that sent the load; 1 without `--users` and `--user-tokens`. */
  readonly users: number;
  /** `200 requests/s, open loop` or `20 clients, closed loop`. */
  readonly load: string;
  readonly chaos: readonly string[];
  /** How long requests were sent, in seconds. */
  readonly seconds: number;
  /** Whether Ctrl-C ended the run. */
  readonly interrupted: boolean;
  readonly succeeded: number;
  readonly failed: number;
  readonly errorRate: number;
  /**
   * Successful responses per second, without the responses from a backlog after the load. `succeeded` includes these
   * late responses.
   */
  readonly perSecond: number;
  /** Null when no request succeeded; the same holds for each interval and each kind. */
  readonly latencyMs: Latencies | null;
  /** The delay with which the generator sent requests, at the 99th percentile; null in a closed loop. */
  readonly generatorLateMs: number | null;
  readonly requests: readonly KindSummary[];
  readonly errors: readonly { readonly code: string; readonly count: number }[];
  /** The limits that caused errors. */
  readonly refusals: readonly Refusal[];
  /** Null without a ramp. */
  readonly capacity: Capacity | null;
  readonly sliceSeconds: number;
  readonly slices: readonly Slice[];
  readonly convergence: readonly Convergence[];
  readonly faults: readonly Fault[];
  readonly checks: readonly Check[];
  readonly thresholds: readonly Threshold[];
  /** Also false if a check could not run, unless that check is optional. */
  readonly passed: boolean;
}
