import { setTimeout as delay } from 'node:timers/promises';
import { z } from 'zod';

/**
 * The members of Node's `cluster.Worker` that are used here: the connection between two processes of the gateway over
 * Node's IPC.
 */
export interface Channel {
  isConnected(): boolean;
  /**
   * `onSent` is called when the message has left this process, or cannot be sent. Without that callback, a failure
   * would emit an error.
   */
  send(message: object, onSent: () => void): unknown;
  on(event: 'message', listener: (message: unknown) => void): unknown;
}

/**
 * Maximum number of questions without an answer. One worker has far fewer at once; the limit keeps a lost peer from
 * filling the memory.
 */
const maxWaiting = 50_000;
/**
 * Maximum number of notices that have not left this process, because the other process is too busy to read. Additional
 * notices are dropped, and a worker then serves outdated responses until they expire. Notices are short, so the limit
 * is high.
 */
const maxUnsentNotices = 5_000;

const ignore = (): void => {};

const messageSchema = z.discriminatedUnion('dialogue', [
  z.object({ dialogue: z.literal('ask'), id: z.int(), question: z.unknown() }),
  z.object({ dialogue: z.literal('tell'), id: z.int(), answer: z.unknown() }),
  z.object({ dialogue: z.literal('fail'), id: z.int(), reason: z.string() }),
  z.object({ dialogue: z.literal('notice'), notice: z.array(z.string()) }),
]);

export interface DialogueHandlers {
  /** Handles a question from the other side. If the promise rejects, the other side gets the error. */
  answer(question: unknown): Promise<unknown>;
  /** Handles a notice, which needs no answer: the URIs that writes through a worker have changed. */
  onNotice(changedUris: readonly string[]): void;
}

/** Sends questions and answers in both directions over one channel, and ignores other messages. */
export class Dialogue {
  readonly #channel: Channel;
  readonly #handlers: DialogueHandlers;
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  #over = false;
  #unsentNotices = 0;

  constructor(channel: Channel, handlers: DialogueHandlers) {
    this.#channel = channel;
    this.#handlers = handlers;
    channel.on('message', (message) => this.#receive(message));
  }

  /** Rejects when the other side fails or has ended. */
  ask(question: object): Promise<unknown> {
    if (this.#over || this.#waiting.size >= maxWaiting)
      return Promise.reject(new Error('the other process does not respond'));
    const id = ++this.#lastId;
    const answer = Promise.withResolvers<unknown>();
    this.#waiting.set(id, answer);
    this.#send({ dialogue: 'ask', id, question });
    return answer.promise;
  }

  /** Like `ask`, but resolves with undefined after `timeoutMs`. */
  askWithin(timeoutMs: number, question: object): Promise<unknown> {
    return Promise.race([this.ask(question), delay(timeoutMs, undefined, { ref: false })]);
  }

  /** Sends a notice. The notice is dropped if the other side is overloaded or has ended. */
  notify(changedUris: readonly string[]): void {
    if (this.#over || this.#unsentNotices >= maxUnsentNotices) return;
    this.#unsentNotices++;
    this.#send({ dialogue: 'notice', notice: changedUris }, () => this.#unsentNotices--);
  }

  /** The other side has ended. */
  end(): void {
    this.#over = true;
    for (const { reject } of this.#waiting.values()) reject(new Error('the other process has ended'));
    this.#waiting.clear();
  }

  /** A process that has just ended cannot get messages. Its end is handled elsewhere. */
  #send(message: object, onSent = ignore): void {
    if (!this.#over && this.#channel.isConnected()) this.#channel.send(message, onSent);
  }

  #receive(message: unknown): void {
    const { data } = messageSchema.safeParse(message);
    if (data?.dialogue === 'ask') void this.#reply(data.id, data.question);
    else if (data?.dialogue === 'notice') this.#handlers.onNotice(data.notice);
    else if (data !== undefined) {
      const waiting = this.#waiting.get(data.id);
      this.#waiting.delete(data.id);
      if (data.dialogue === 'tell') waiting?.resolve(data.answer);
      else waiting?.reject(new Error(data.reason));
    }
  }

  async #reply(id: number, question: unknown): Promise<void> {
    try {
      // JSON has no undefined, and `askWithin` uses undefined for a timeout.
      const answer = (await this.#handlers.answer(question)) ?? null;
      this.#send({ dialogue: 'tell', id, answer });
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#send({ dialogue: 'fail', id, reason });
    }
  }
}
