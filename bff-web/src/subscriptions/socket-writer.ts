import { sizeInWindow } from '@grapevine/shared/contracts/edge/link.ts';
import { tryAgainLater } from '@grapevine/shared/web-sockets/message-budget.ts';
import type { ClientSocket } from './client-socket.ts';

/**
 * Characters of responses that may wait for one client. Unlike results of subscriptions, they are not limited by the
 * number of open operations. Responses to 20 signals a second take minutes to reach this.
 */
const maxHeldResponses = 1024 * 1024;

/** The messages of one operation that wait while the socket is full. */
interface Held {
  readonly messages: Parameters<ClientSocket['send']>[];
  /** The part of the messages that counts towards `maxHeldResponses`. */
  responseSize: number;
}

/**
 * Sends the messages of operations to a client, and limits how long the client may go without reading. Messages for a
 * full socket wait here, where they can still be dropped. In the gateway, they would take memory that all routes need.
 */
export class SocketWriter {
  readonly #socket: ClientSocket;
  readonly #readTimeoutMs: number;
  /** By the ids of operations, in the order of their turns. */
  readonly #held = new Map<string, Held>();
  /** Settles the promise of each subscription that waits, by its id. */
  readonly #waiting = new Map<string, (isInTime: boolean) => void>();
  #heldResponses = 0;
  /**
   * Whether results of timed-out subscriptions are still waiting. Results of new subscriptions are then dropped,
   * because they would only add to the backlog.
   */
  #isLate = false;
  /** Empty unless the socket is full. */
  #timers: readonly NodeJS.Timeout[] = [];

  constructor(socket: ClientSocket, readTimeoutMs: number) {
    this.#socket = socket;
    this.#readTimeoutMs = readTimeoutMs;
  }

  /** Whether the client has to read before it gets more. */
  get isFull(): boolean {
    return this.#timers.length > 0;
  }

  /**
   * Sends a result of a subscription. Returns a promise if the next result has to wait. The promise resolves with false
   * if the client reads nothing within the read timeout, and otherwise with true. After twice that time, the connection
   * is closed.
   */
  sendResult(id: string, prefix: string, shared: string, suffix: string): Promise<boolean> | undefined {
    if (this.#isLate) return Promise.resolve(false);
    if (this.isFull) this.#heldFor(id).messages.push([prefix, shared, suffix]);
    else this.#pass(prefix, shared, suffix);
    return this.isFull ? new Promise((resolve) => this.#waiting.set(id, resolve)) : undefined;
  }

  /** Sends any other message. Closes the socket if too many of these wait. */
  respond(id: string, text: string): void {
    if (!this.isFull) {
      this.#pass('', text, '');
    } else if (this.#heldResponses >= maxHeldResponses) {
      this.#socket.close(tryAgainLater, 'Expected the client to read its responses.');
    } else {
      const held = this.#heldFor(id);
      held.messages.push(['', text, '']);
      held.responseSize += sizeInWindow(text.length);
      this.#heldResponses += sizeInWindow(text.length);
    }
  }

  /** Drops the messages of an operation that still wait, and ends its wait. */
  drop(id: string): void {
    this.#take(id);
    this.#waiting.get(id)?.(true);
    this.#waiting.delete(id);
  }

  /** The client has read something, so its read timeout starts again. */
  onProgress(): void {
    if (!this.isFull) return;
    this.#stopTimers();
    this.#startTimers();
  }

  onDrain(): void {
    this.#stopTimers();
    for (const id of this.#held.keys()) {
      for (const message of this.#take(id)) this.#pass(...message);
      if (this.isFull) return;
    }
    this.#endWaits(true);
  }

  onClose(): void {
    this.#stopTimers();
    this.#held.clear();
    this.#endWaits(true);
  }

  #pass(prefix: string, shared: string, suffix: string): void {
    if (!this.#socket.send(prefix, shared, suffix) && !this.isFull) this.#startTimers();
  }

  #heldFor(id: string): Held {
    return this.#held.getOrInsertComputed(id, () => ({ messages: [], responseSize: 0 }));
  }

  #take(id: string): Held['messages'] {
    const held = this.#held.get(id);
    this.#held.delete(id);
    this.#heldResponses -= held?.responseSize ?? 0;
    return held?.messages ?? [];
  }

  #endWaits(isInTime: boolean): void {
    this.#isLate = !isInTime;
    for (const resolve of this.#waiting.values()) resolve(isInTime);
    this.#waiting.clear();
  }

  #startTimers(): void {
    this.#timers = [
      setTimeout(() => this.#endWaits(false), this.#readTimeoutMs),
      setTimeout(() => this.#socket.terminate(), 2 * this.#readTimeoutMs),
    ];
  }

  #stopTimers(): void {
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers = [];
  }
}
