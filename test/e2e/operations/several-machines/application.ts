import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { until } from '../../../fixtures/until.ts';
import type { NodeApi } from '../../node-api.ts';
import { deadlineMs } from './site.ts';

const topics = ['chat', 'jobs', 'counter'] as const;
type Topic = (typeof topics)[number];

/** Milliseconds between two calls for one topic. */
const pauseMs = 700;
/** A message must survive the loss of a host. */
const copies = { acks: 2, requireAcks: true };

/** A chat, jobs and conditional publishes through the library. The bodies of each topic count up from 0. */
export class Application {
  /** Calls that have thrown. They are repeated with the same idempotency key. */
  readonly #failures: unknown[] = [];
  readonly #acknowledged: Record<Topic, number> = { chat: 0, jobs: 0, counter: 0 };
  /** Bodies by id. If two nodes accept a call and its retry, the subscriber can get both, with different ids. */
  readonly #heard = new Map<string, string>();
  readonly #worked = new Set<string>();
  readonly #client: Grapevine;
  readonly #writers: Promise<unknown>;
  #worker = new AbortController();
  #isEnding = false;

  static async start(url: string, token: string): Promise<Application> {
    const client = connect({ url, token });
    return new Application(client, (await client.messages('chat')).consistencyToken);
  }

  private constructor(client: Grapevine, since: string) {
    this.#client = client;
    let newest: string | null = null;
    this.#writers = Promise.all([
      this.#write('chat', (body, options) => client.publish('chat', body, { ...options, ...copies })),
      this.#write('jobs', (body, options) => client.queue('jobs').add(body, { ...options, ...copies })),
      this.#write('counter', async (body, options) => {
        newest = (await client.publishIf('counter', body, { ...options, key: 'count', newest })).id;
      }),
    ]);
    // The library must never give these up. If it does, the unhandled rejection ends the rehearsal.
    void this.#listen(since);
    this.startWorker();
  }

  startWorker(): void {
    this.#worker = new AbortController();
    const { signal } = this.#worker;
    void this.#client.queue('jobs').work(({ body }) => void this.#worked.add(`${body}`), { signal, concurrency: 10 });
  }

  stopWorker(): void {
    this.#worker.abort();
  }

  /** Waits until a new call for each topic has succeeded and has had its effect. Returns the failures until then. */
  async untilWorking(): Promise<unknown[]> {
    const before = { ...this.#acknowledged };
    const hasAdvanced = () => topics.every((topic) => this.#acknowledged[topic] > before[topic] + 1);
    await this.#until('calls succeed', hasAdvanced);
    await this.#untilDelivered();
    return this.#failures.splice(0);
  }

  /** Ends the calls. The subscriber must have got each message, and the worker each job. */
  async end(): Promise<void> {
    this.#isEnding = true;
    await Promise.race([this.#writers, delay(deadlineMs, undefined, { ref: false }).then(() => assert.fail('hangs'))]);
    await this.#untilDelivered();
    assert.deepEqual(new Set(this.#heard.values()), new Set(this.#bodiesOf('chat')));
    assert.deepEqual(this.#failures, []);
    this.#client.close();
  }

  /** Every node must have each acknowledged message exactly once. */
  async checkStored(nodes: readonly NodeApi[]): Promise<void> {
    for (const topic of topics) {
      for (const node of nodes) {
        const bodies = (await node.topic(topic)).map(({ body }) => body);
        assert.deepEqual(bodies.toSorted(), this.#bodiesOf(topic).toSorted(), `${topic} at ${node.name}`);
      }
      console.log(`${topic}: ${this.#acknowledged[topic]} acknowledged messages, each once at every node`);
    }
  }

  async #untilDelivered(): Promise<void> {
    const [chat, jobs] = [this.#bodiesOf('chat'), this.#bodiesOf('jobs')];
    await this.#until('the subscriber has all messages', () => new Set(chat).isSubsetOf(new Set(this.#heard.values())));
    await this.#until('the worker has done all jobs', () => new Set(jobs).isSubsetOf(this.#worked));
  }

  async #until(what: string, condition: () => boolean): Promise<void> {
    await until(what, condition, deadlineMs).catch((error: Error) => {
      throw new Error(error.message, { cause: this.#failures.at(-1) });
    });
  }

  #bodiesOf(topic: Topic): string[] {
    return Array.from({ length: this.#acknowledged[topic] }, (_, number) => `${topic} ${number}`);
  }

  async #write(topic: Topic, call: (body: string, options: { idempotencyKey: string }) => Promise<unknown>) {
    for (let isOpen = false; isOpen || !this.#isEnding; await delay(pauseMs)) {
      const number = this.#acknowledged[topic];
      try {
        await call(`${topic} ${number}`, { idempotencyKey: `${topic}-${number}` });
        this.#acknowledged[topic]++;
        isOpen = false;
      } catch (error) {
        console.log(`    the call for ${topic} ${number} has failed: ${error}`);
        this.#failures.push(error);
        isOpen = true;
      }
    }
  }

  async #listen(since: string): Promise<void> {
    for await (const { id, body } of this.#client.subscribe('chat', { since })) {
      assert.ok(!this.#heard.has(id), `the subscriber has got ${body} twice`);
      this.#heard.set(id, `${body}`);
    }
  }
}
