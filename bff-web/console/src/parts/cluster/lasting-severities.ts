import type { HostProblem } from '@grapevine/shared/health/host-problems.ts';
import type { Severity } from '@grapevine/shared/health/severity.ts';

/** A missed report or a handover shows in one poll. What lasts this many milliseconds was also in the next one. */
const lastingMs = 8_000;

/**
 * Tells problems that last from those that may pass by themselves. It follows their severities, because one outage
 * shows as several problems in turn.
 */
export class LastingSeverities {
  #sinceMs = new Map<Severity, number>();

  /** Call this whenever the problems may have changed. Returns those that may be named in the headline. */
  filter(problems: readonly HostProblem[], nowMs: number): HostProblem[] {
    const since = (severity: Severity): number => this.#sinceMs.get(severity) ?? nowMs;
    this.#sinceMs = new Map(problems.map(({ severity }) => [severity, since(severity)]));
    return problems.filter(({ severity }) => nowMs - since(severity) >= lastingMs);
  }
}
