/**
 * Limits an evaluation from a second thread, because the first thread cannot interrupt a regular expression or a
 * built-in function.
 */
import { type limitSignals, maxMemoryMiB } from './evaluation.ts';

/** Time between two checks, in milliseconds. A process can fill about 20 MiB in that time. */
const checkMs = 10;
/**
 * Indexes of the cells in the memory that both threads share. The cell `running` holds the number of the current
 * evaluation, or `idle` between evaluations, or `ended` once an evaluation has reached a limit. The cell `timeout`
 * holds the time limit in milliseconds.
 */
const running = 0;
const timeout = 1;
/** The values of the cell `running` that are not the number of an evaluation. */
const idle = 0;
const ended = -1;

export interface Usage {
  cpuMs(): number;
  residentBytes(): number;
}

/** The side of the thread that evaluates. */
export class Watched {
  readonly cells = new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));
  #number = 0;

  begin(timeoutMs: number): void {
    this.#number = (this.#number % 2 ** 30) + 1;
    Atomics.store(this.cells, timeout, timeoutMs);
    Atomics.store(this.cells, running, this.#number);
    Atomics.notify(this.cells, running);
  }

  /**
   * Ends an evaluation. Returns false if the watchdog is already ending the process. The caller must not send a result
   * then, or the parent would blame the next evaluation for the end of the process.
   */
  finish(): boolean {
    return Atomics.compareExchange(this.cells, running, this.#number, idle) !== ended;
  }
}

/** Blocks until an evaluation exceeds a limit, and returns which limit. Sleeps while none runs. */
export function watch(cells: Int32Array, usage: Usage): keyof typeof limitSignals {
  for (;;) {
    Atomics.wait(cells, running, idle);
    const number = Atomics.load(cells, running);
    const endMs = usage.cpuMs() + Atomics.load(cells, timeout);
    while (number !== idle && Atomics.wait(cells, running, number, checkMs) === 'timed-out') {
      const isLate = usage.cpuMs() > endMs;
      if (!isLate && usage.residentBytes() <= maxMemoryMiB * 2 ** 20) continue;
      if (Atomics.compareExchange(cells, running, number, ended) === number) return isLate ? 'time' : 'memory';
    }
  }
}
