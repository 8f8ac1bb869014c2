import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';

/**
 * The time limit starts again each time this many bytes were transferred. With a limit of 5 s, a transfer therefore
 * needs at least 26 kbit/s.
 */
export const stepBytes = 16 * 1024;
/**
 * The default for the most bytes that can extend a time limit. A peer's response with the largest segment has far fewer
 * bytes.
 */
const maxPeerBytes = 4 * 1024 * 1024;

/**
 * A time limit for requests to a peer or the archive, which starts again while bytes keep passing. With a fixed limit,
 * something large on a slow network would be requested again and again, and never arrive.
 */
export class TransferLimit {
  /** Aborts with a `TimeoutError`. */
  readonly signal: AbortSignal;
  readonly #start: () => Timer;
  #maxBytes: number;
  #timer: Timer;
  #bytes = 0;

  /** Bytes beyond `maxBytes` earn no time, because otherwise the other side could send forever. */
  constructor(clock: Pick<Clock, 'setTimer'>, limitMs: number, maxBytes = maxPeerBytes) {
    const controller = new AbortController();
    const abort = (): void => controller.abort(new DOMException('it took too long', 'TimeoutError'));
    this.signal = controller.signal;
    this.#maxBytes = maxBytes;
    this.#start = () => clock.setTimer(abort, limitMs).unref();
    this.#timer = this.#start();
  }

  passed(bytes: number): void {
    const stepsBefore = Math.floor(this.#bytes / stepBytes);
    this.#bytes += bytes;
    if (this.#bytes > this.#maxBytes || Math.floor(this.#bytes / stepBytes) === stepsBefore) return;
    this.#timer.close();
    this.#timer = this.#start();
  }

  /** Ends the limit without aborting. */
  [Symbol.dispose](): void {
    this.#maxBytes = 0;
    this.#timer.close();
  }
}
