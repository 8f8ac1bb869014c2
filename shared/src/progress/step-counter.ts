import type { OnProgress } from './progress.ts';

/** Items between two reports. This many items take a fraction of a second, and shorter work is not reported at all. */
const itemsPerReport = 4_096;

/** Counts the items of one step of long work, and reports its progress. Dispose of the counter when the step ends. */
export class StepCounter implements Disposable {
  readonly #onProgress: OnProgress;
  readonly #step: string;
  readonly #total: number | null;
  #done = 0;
  #reported = 0;

  /** `total` may be approximate, and is null if it is unknown. */
  constructor(onProgress: OnProgress, step: string, total: number | null) {
    this.#onProgress = onProgress;
    this.#step = step;
    this.#total = total;
  }

  add(items: number): void {
    this.#done += items;
    if (this.#done - this.#reported < itemsPerReport) return;
    this.#reported = this.#done;
    this.#onProgress(this.#progress());
  }

  [Symbol.dispose](): void {
    if (this.#reported > 0) this.#onProgress({ ...this.#progress(), hasEnded: true });
  }

  #progress() {
    const total = this.#total === null ? null : Math.max(this.#total, this.#done);
    return { step: this.#step, done: this.#done, total };
  }
}
