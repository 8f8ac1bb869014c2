/** What a health check says about an instance. `unknown`: there is none, or the service lacks its path. */
export type Verdict = 'works' | 'broken' | 'unknown';

/**
 * Callers that must fail, with no success in between, if there is no verdict. One person can be two: with a token and
 * without.
 */
const independentCallers = 3;

/**
 * Decides whether failed requests prove that an instance is broken. All callers share its breaker and its ejection, and
 * any of them may know a request that fails, so only evidence that no single caller controls counts.
 */
export class FailureEvidence {
  /** Checks the instance now. Its health check replaces this function. */
  check: () => Promise<Verdict> = async () => 'unknown';
  readonly #host: { readonly away: boolean };
  /** Since the last success. */
  readonly #failedCallers = new Set<string>();

  constructor(host: { readonly away: boolean }) {
    this.#host = host;
  }

  succeeded(): void {
    if (this.#failedCallers.size > 0) this.#failedCallers.clear();
  }

  failed(caller: string): void {
    if (this.#failedCallers.size < independentCallers) this.#failedCallers.add(caller);
  }

  /** Whether connections fail, or a health check fails now, or, without one, the requests of several callers do. */
  readonly isBroken = async (): Promise<boolean> => {
    if (this.#host.away) return true;
    const verdict = await this.check();
    return verdict === 'unknown' ? this.#failedCallers.size >= independentCallers : verdict === 'broken';
  };
}
