import type { Estimate, Progress } from './progress.ts';

/** Estimates the end of a step from its speed since its first report. So work that was resumed is judged fairly. */
export class Estimator {
  #first: { readonly step: string; readonly done: number; readonly atMs: number } | undefined;

  /** `nowMs` is from a monotonic clock. */
  estimate({ step, done, total }: Progress, nowMs: number): Estimate {
    if (this.#first?.step !== step || done < this.#first.done) this.#first = { step, done, atMs: nowMs };
    const advance = done - this.#first.done;
    if (total === null || advance === 0) return { step, done, total, secondsLeft: null };
    const msLeft = (Math.max(0, total - done) * (nowMs - this.#first.atMs)) / advance;
    return { step, done, total, secondsLeft: Math.ceil(msLeft / 1_000) };
  }
}
