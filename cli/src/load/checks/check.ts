import type { Latencies } from '../generator/recorder.ts';

/** A condition that must hold after a run. */
export interface Check {
  readonly name: string;
  /** Undefined when the condition could not be checked. */
  readonly passed: boolean | undefined;
  /** The details behind the result. */
  readonly found: string;
  /**
   * Whether a run can pass without this check: the token was not meant to allow the check, or there was nothing to
   * check.
   */
  readonly isOptional?: true;
  /** For an application's queue: the time from adding a job to its result; null if no job had a result. */
  readonly latencyMs?: Latencies | null;
}

/** A check that could not run, which says nothing about the cluster's data. */
export function notChecked(name: string, reason: string): Check {
  return { name, passed: undefined, found: `not checked: ${reason}` };
}

/** A check of something that the run has not done. It neither passes nor fails the run. */
export function nothingToCheck(name: string, reason: string): Check {
  return { name, passed: undefined, found: `nothing to check: ${reason}`, isOptional: true };
}

/** The code of an error of the client library. */
export function codeOf(error: unknown): string | undefined {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** An error in one line, with its code if it has one. */
export function reasonOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error);
  const code = codeOf(error);
  return code === undefined ? message : `${code}: ${message}`;
}
