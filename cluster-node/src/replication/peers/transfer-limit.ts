import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';

/** A peer has to send this many bytes within each time limit. With a limit of 5 s, that is 26 kbit/s. */
const stepBytes = 16 * 1024;
/** Further bytes earn no time, or a peer could send for ever. A response with the largest segment has far fewer. */
const maxBytes = 4 * 1024 * 1024;

/**
 * A time limit for requests to a peer, which starts again while segments keep arriving. With a fixed limit, a large
 * segment on a slow network would be requested again and again, and never arrive.
 */
export class TransferLimit {
  /** Aborts with a `TimeoutError`. */
  readonly signal: AbortSignal;
  readonly #start: () => Timer;
  #timer: Timer;
  #bytes = 0;

  constructor(clock: Pick<Clock, 'setTimer'>, limitMs: number) {
    const controller = new AbortController();
    const abort = (): void => controller.abort(new DOMException('it took too long', 'TimeoutError'));
    this.signal = controller.signal;
    this.#start = () => clock.setTimer(abort, limitMs).unref();
    this.#timer = this.#start();
  }

  received(bytes: number): void {
    const stepsBefore = Math.floor(this.#bytes / stepBytes);
    this.#bytes += bytes;
    if (this.#bytes > maxBytes || Math.floor(this.#bytes / stepBytes) === stepsBefore) return;
    this.#timer.close();
    this.#timer = this.#start();
  }
}
