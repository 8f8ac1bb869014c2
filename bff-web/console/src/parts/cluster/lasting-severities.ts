import type { HostProblem } from '@grapevine/shared/health/host-problems.ts';
import type { Severity } from '@grapevine/shared/health/severity.ts';

/**
 * A missed report or a handover shows in only one poll. A problem that lasts this many milliseconds has appeared in two
 * polls.
 */
const lastingMs = 8_000;

/**
 * Tells lasting problems from problems that may pass by themselves. Tracks severities instead of problems, because one
 * outage shows as several problems in turn.
 */
export class LastingSeverities {
  #sinceMs = new Map<Severity, number>();

  /** Call this whenever the problems may have changed. Returns the problems that may be named in the headline. */
  filter(problems: readonly HostProblem[], nowMs: number): HostProblem[] {
    const since = (severity: Severity): number => this.#sinceMs.get(severity) ?? nowMs;
    this.#sinceMs = new Map(problems.map(({ severity }) => [severity, since(severity)]));
    return problems.filter(({ severity }) => nowMs - since(severity) >= lastingMs);
  }
}
