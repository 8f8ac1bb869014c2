import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { type Clock, repeat, type Timer } from '@grapevine/shared/ports/clock.ts';
import type { NodeChannel } from './node-channel.ts';

/** Milliseconds between two health checks. */
const checkEveryMs = 1_000;
/** Timeout of a health check in milliseconds: longer than a busy node needs for the simplest response. */
export const checkTimeoutMs = 2_000;

/** A call that is watched until it is disposed. */
export interface WatchedCall extends Disposable {
  /** Aborted with a `NodeFailure` if the node hangs, and together with the caller's signal. */
  readonly signal: AbortSignal;
}

/**
 * Detects a hung node during calls that may take long, such as publishes that wait for acks. While such calls run, the
 * node must respond to health checks. One check serves all calls, because thousands of workers may wait for jobs.
 */
export class HungNodeWatch {
  readonly #channel: NodeChannel;
  readonly #clock: Clock;
  /** The watched calls, with the times at which they began. */
  readonly #calls = new Map<AbortController, number>();
  #timer: Pick<Timer, 'close'> | undefined;

  constructor(channel: NodeChannel, clock: Clock) {
    this.#channel = channel;
    this.#clock = clock;
  }

  watch(caller: AbortSignal | undefined): WatchedCall {
    const call = new AbortController();
    this.#calls.set(call, this.#clock.monotonicMs());
    this.#timer ??= repeat(this.#clock, () => void this.#check(), checkEveryMs);
    return {
      signal: caller === undefined ? call.signal : AbortSignal.any([caller, call.signal]),
      [Symbol.dispose]: () => this.#end(call),
    };
  }

  #end(call: AbortController): void {
    this.#calls.delete(call);
    if (this.#calls.size > 0) return;
    this.#timer?.close();
    this.#timer = undefined;
  }

  async #check(): Promise<void> {
    try {
      await this.#channel.request({
        method: 'GET',
        path: '/healthz',
        headers: {},
        timeoutMs: checkTimeoutMs,
        kind: 'check',
      });
    } catch {
      const failure = new NodeFailure('timeout', `${this.#channel.url} does not respond to health checks`);
      // Calls that have only just begun are spared: a node that is stopping refuses the check, but still finishes short
      // calls.
      const latestMs = this.#clock.monotonicMs() - checkEveryMs;
      for (const [call, startedMs] of this.#calls) if (startedMs <= latestMs) call.abort(failure);
    }
  }
}
