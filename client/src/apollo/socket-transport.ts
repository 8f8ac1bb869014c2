import { pause, pauseMs, unlessAborted } from '../transport/retry.ts';
import { endedBy, whenAborted } from '../transport/when-aborted.ts';
import { closeWhenSilent } from './close-when-silent.ts';
import { Failure } from './failure.ts';
import type { Ending, Payload, Result, SocketClient, Transport } from './link-types.ts';

/** The close codes of graphql-ws for an invalid message and the wrong subprotocol. */
const finalCloseCodes: readonly unknown[] = [4004, 4400, 4401, 4406, 4409, 4429];
const normalClosure = 1000;
const refusedCredentials = 4403;
/**
 * How often a connection is retried after its credentials were refused, because `connectionParams` may return a better
 * token next time. graphql-ws retries as often by default.
 */
const maxRefusals = 5;

/** Sends subscriptions by the application's client of graphql-ws, with the library's heartbeat and pauses. */
export class SocketTransport implements Transport {
  readonly #socket: SocketClient;
  /** Counts of the lost and of the refused connections since the last working connection. */
  #losses = 0;
  #refusals = 0;
  /** All subscriptions of a lost connection wait until this time, so that they share the next attempt. */
  #nextAttemptMs = 0;

  constructor(socket: SocketClient) {
    this.#socket = socket;
    closeWhenSilent(socket);
    socket.on?.('message', (message) => {
      this.#refusals = 0;
      if (Object(message).type !== 'connection_ack') this.#losses = 0;
    });
  }

  async subscribe(payload: Payload, onEvent: (result: Result) => void, signal: AbortSignal): Promise<Ending> {
    try {
      await this.#read(payload, onEvent, signal);
      return 'completed';
    } catch (error) {
      if (signal.aborted || error instanceof Failure) throw error;
      await this.#pauseAfter(error, signal);
      return 'interrupted';
    }
  }

  renew(): void {
    this.#losses = 0;
    this.#refusals = 0;
    this.#socket.terminate?.();
  }

  #read(payload: Payload, onEvent: (result: Result) => void, signal: AbortSignal): Promise<void> {
    const ended = endedBy(signal);
    const completion = new Promise<void>((resolve, reject) => {
      const unsubscribe = this.#socket.subscribe(payload, {
        next: (result) => (result.data == null ? reject(new Failure(result)) : onEvent(result)),
        error: (error) => reject(Array.isArray(error) ? new Failure({ errors: error }) : error),
        complete: resolve,
      });
      whenAborted(ended.signal, unsubscribe);
      // Without `retryAttempts: 0`, graphql-ws would subscribe again unnoticed. The timer lets graphql-ws report the
      // end of the subscription first.
      const stopListening = this.#socket.on?.('closed', (loss) => {
        if (Object(loss).code !== normalClosure) setTimeout(() => reject(loss));
      });
      whenAborted(ended.signal, () => stopListening?.());
    });
    return unlessAborted(completion, signal).finally(() => ended.abort());
  }

  /** `loss` is a close event or an error of the connection. Throws if a new connection cannot help. */
  #pauseAfter(loss: unknown, signal: AbortSignal): Promise<void> {
    const { code, reason } = Object(loss);
    // An error that `connectionParams` has thrown has no close code.
    const isOwnError = loss instanceof Error && typeof code !== 'number';
    const nowMs = performance.now();
    if (nowMs >= this.#nextAttemptMs) {
      this.#nextAttemptMs = nowMs + pauseMs(this.#losses++, undefined);
      this.#refusals = isOwnError || code === refusedCredentials ? this.#refusals + 1 : 0;
    }
    if (finalCloseCodes.includes(code) || this.#refusals > maxRefusals) {
      throw isOwnError ? loss : new Error(`Socket closed with event ${code} ${reason}`);
    }
    return pause(this.#nextAttemptMs - nowMs, signal);
  }
}
