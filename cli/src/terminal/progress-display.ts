import { Estimator } from '@grapevine/shared/progress/estimator.ts';
import { describeEstimate, type Estimate, type OnProgress } from '@grapevine/shared/progress/progress.ts';
import type { Output } from '../context.ts';
import { printableLine } from './printable.ts';
import { ProgressLine } from './progress-line.ts';

/** Shows the progress of a command's long work. Dispose of it before printing anything else. */
export class ProgressDisplay implements Disposable {
  readonly #line: ProgressLine;
  readonly #now: () => number;
  readonly #estimator = new Estimator();

  /** `now` in milliseconds. */
  constructor(stderr: Output, now = (): number => performance.now()) {
    const { columns } = stderr;
    const terminal = columns === undefined ? {} : { isTTY: true, columns };
    this.#line = new ProgressLine({ ...terminal, write: (text) => stderr.write(text) }, now);
    this.#now = now;
  }

  readonly note: OnProgress = (progress) => this.show(this.#estimator.estimate(progress, this.#now()));

  show(estimate: Estimate): void {
    this.#line.show(printableLine(describeEstimate(estimate)));
  }

  [Symbol.dispose](): void {
    this.#line.clear();
  }
}
