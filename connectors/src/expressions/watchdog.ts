/**
 * Limits an evaluation from a second thread, because the first thread cannot interrupt a regular expression or a
 * built-in function.
 */
import { type limitSignals, maxMemoryMiB } from './evaluation.ts';

/** Time between two checks, in milliseconds. A process can fill about 20 MiB in that time. */
const checkMs = 10;
/**
 * The cells of the shared memory. `running` has the number of the current evaluation, `idle`, or `ended` once it has
 * reached a limit.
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
   * Returns false if the watchdog is ending the process. A response would make the next evaluation look like the cause.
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
