import type { Message, UnsentMessage } from '../connect.ts';
import { pause } from '../transport/retry.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import { type WaitingMessage, writeHeader } from './message-list.ts';
import type { ModelHost } from './store.ts';
import type { WaitingWrites, WriteChange } from './waiting-writes.ts';

/**
 * If the subscription has not delivered a stored write after this many milliseconds, another write may have replaced
 * it.
 */
const lateMs = 1_000;
/**
 * How much longer such a write is shown at most, in milliseconds, so that it does not vanish before the subscription
 * delivers it.
 */
const arrivalMs = 9_000;

export interface WriteSource<Body> {
  readonly writes: WaitingWrites;
  readonly topic: string;
  /** Whether the model has the stored message of a write. */
  readonly hasArrived: (write: UnsentMessage<Body>) => boolean;
  /** Whether the subscription can still deliver a write that is stored. By default it can. */
  readonly mayArrive?: (write: UnsentMessage<Body>) => Promise<boolean>;
}

/** The writes that a model shows on top of its stored messages: from their start until their message has arrived. */
export class ShownWrites<Body> {
  readonly #source: WriteSource<Body>;
  readonly #host: ModelHost;
  /** By idempotency key, which a stored message has in its header `write-id`. */
  readonly #shown = new Map<string, UnsentMessage<Body>>();

  constructor(source: WriteSource<Body>, host: ModelHost) {
    this.#source = source;
    this.#host = host;
    for (const write of source.writes.waitingIn(source.topic) as UnsentMessage<Body>[]) {
      this.#shown.set(write.idempotencyKey, write);
    }
    const stop = source.writes.watch((change) => this.#apply(change));
    whenAborted(host.signal, stop);
  }

  /** Oldest first. */
  get unsent(): UnsentMessage<Body>[] {
    return [...this.#shown.values()];
  }

  get refused(): WaitingMessage<Body>[] {
    return this.#source.writes.refusedIn(this.#source.topic) as WaitingMessage<Body>[];
  }

  /**
   * Records that a stored message has arrived. Stops showing its write, and the earlier writes with the same key, which
   * the subscription of a state may skip. Returns the message's write, if that write was shown.
   */
  recordArrival({ headers }: Pick<Message, 'headers'>): UnsentMessage<Body> | undefined {
    const arrived = this.#shown.get(headers[writeHeader] ?? '');
    if (arrived === undefined) return undefined;
    for (const [id, write] of this.#shown) {
      if (write.key === arrived.key) this.#shown.delete(id);
      if (write === arrived) break;
    }
    return arrived;
  }

  #apply({ state, message }: WriteChange): void {
    const write = message as UnsentMessage<Body>;
    if (write.topic !== this.#source.topic) return;
    if (state === 'sent') return void this.#awaitArrival(write).catch(() => undefined);
    // A write that is reported again moves to the end.
    this.#shown.delete(write.idempotencyKey);
    if (state === 'waiting' && !this.#source.hasArrived(write)) this.#shown.set(write.idempotencyKey, write);
    this.#host.wrote();
  }

  /** Throws when the model has ended. */
  async #awaitArrival(write: UnsentMessage<Body>): Promise<void> {
    const { signal, changed } = this.#host;
    const { mayArrive } = this.#source;
    const isShown = (): boolean => this.#shown.has(write.idempotencyKey);
    if (isShown()) await pause(lateMs, signal);
    if (isShown() && (await mayArrive?.(write).catch(() => true)) !== false) await pause(arrivalMs, signal);
    if (this.#shown.delete(write.idempotencyKey)) changed();
  }
}
