import { setTimeout as delay } from 'node:timers/promises';
import type { NodeApi } from '../../node-api.ts';

/** Interval between two publishes, in milliseconds: a small constant load during the catch-up. */
const pauseMs = 10;

/** Publishes one message after another at a node while it runs, and records the accepted ones. */
export class Writer {
  readonly accepted: string[] = [];
  readonly #node: NodeApi;
  readonly #abort = new AbortController();
  readonly #done: Promise<void>;

  constructor(node: NodeApi) {
    this.#node = node;
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    for (let number = 0; !this.#abort.signal.aborted; number++) {
      try {
        const { results } = await this.#node.publish({ messages: [{ topic: 'news', body: `${number}` }] });
        this.accepted.push(...results.map(({ id }) => id));
      } catch {
        // The node was killed or is starting: publishes that it did not accept do not count.
      }
      await delay(pauseMs);
    }
  }
}
