/** The output for progress: a terminal, or a file or pipe that keeps every line. */
export interface ProgressStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

/** Interval between lines in a file or pipe, in milliseconds: a run of minutes should leave a page at most. */
const plainGapMs = 10_000;
/** Interval between updates of a terminal's line, in milliseconds. */
const terminalGapMs = 100;

/** A progress line: updated in place on a terminal, printed at intervals elsewhere. */
export class ProgressLine {
  readonly #stream: ProgressStream;
  readonly #now: () => number;
  readonly #gapMs: number;
  #shownMs: number;
  #isShown = false;

  /** `now` in milliseconds. */
  constructor(stream: ProgressStream, now: () => number) {
    this.#stream = stream;
    this.#now = now;
    this.#gapMs = stream.isTTY === true ? terminalGapMs : plainGapMs;
    this.#shownMs = now();
  }

  show(text: string): void {
    if (this.#now() - this.#shownMs < this.#gapMs) return;
    this.#shownMs = this.#now();
    this.#isShown = true;
    if (this.#stream.isTTY === true) this.#stream.write(`\r\x1b[K${text.slice(0, (this.#stream.columns ?? 80) - 1)}`);
    else this.#stream.write(`${text}\n`);
  }

  /** Clears the line. */
  clear(): void {
    if (this.#isShown && this.#stream.isTTY === true) this.#stream.write('\r\x1b[K');
    this.#isShown = false;
  }
}
