import { createHistogram } from 'node:perf_hooks';
import { connect, type Grapevine, type LiveMessage } from '@grapevine/client/connect.ts';
import { type Check, codeOf, notChecked, nothingToCheck, reasonOf } from '../checks/check.ts';
import { keyIn, type Published } from '../checks/published.ts';
import { waitUntil } from '../checks/wait-until.ts';
import { SharedConnections } from './shared-connections.ts';

export interface AudienceOptions {
  /** The gateway. */
  readonly url: string;
  readonly subscribers: number;
  /** Each subscriber follows one of these topics. */
  readonly topics: readonly string[];
  readonly tokenOf: (subscriber: number) => Promise<string>;
  /** Subscribers must get the messages that are recorded here after the subscriptions have begun. */
  readonly published: Published;
  /** Other messages in the topics are not this run's. */
  readonly keyPrefix: string;
  readonly maxRecorded?: number;
}

/** A message as the subscribers got it. */
interface Delivery {
  readonly id: string;
  /** One byte per subscriber of the message's topic: 1 if the subscriber has received the message. */
  readonly received: Uint8Array;
}

/** Subscribers that begin at the same time. */
const beginAtOnce = 50;
/** The most messages that are recorded, so that a long run fits into memory. */
const defaultMaxRecorded = 50_000;
/** Time for the last messages to arrive, including a reconnection on a busy machine, in milliseconds. */
const arrivalMs = 120_000;

/**
 * Subscribers that use the client library, each with its own WebSocket. Records which messages each subscriber gets.
 */
export class Audience implements Disposable {
  readonly #options: AudienceOptions;
  readonly #clients: Grapevine[] = [];
  /** By idempotency key. */
  readonly #deliveries = new Map<string, Delivery>();
  /** Keys of the messages from before the subscriptions. */
  readonly #earlier: ReadonlySet<string>;
  readonly #latencyMs = createHistogram();
  readonly #http = new SharedConnections();
  readonly #errors: unknown[] = [];
  /** Why subscribers have no connection at present, by their numbers. */
  readonly #outages = new Map<number, unknown>();
  #repeated = 0;
  /**
   * Undefined until `maxRecorded` messages are recorded. From then on, a new message is recorded only if it is in this
   * set, which has the keys of the first acknowledged messages. These messages may still be on their way.
   */
  #awaited: ReadonlySet<string> | undefined;

  private constructor(options: AudienceOptions) {
    this.#options = options;
    this.#earlier = new Set([...options.published.topics()].flatMap(([, keys]) => [...keys]));
  }

  /** Resolves when all subscriptions have begun. */
  static async gather(options: AudienceOptions): Promise<Audience> {
    using failing = new DisposableStack();
    const audience = failing.use(new Audience(options));
    for (let first = 0; first < options.subscribers; first += beginAtOnce) {
      const length = Math.min(beginAtOnce, options.subscribers - first);
      await Promise.all(Array.from({ length }, (_, i) => audience.#begin(first + i)));
    }
    failing.move();
    return audience;
  }

  /** Waits until every subscriber has the acknowledged messages of its topic. */
  async check(deadlineMs = arrivalMs): Promise<Check> {
    const name = 'every subscriber gets every message once';
    await waitUntil(() => this.#errors.some(isRejection) || this.#missing() === 0, deadlineMs);
    const missing = this.#missing();
    const outages = [...this.#errors.filter(isRejection), ...this.#outages.values()];
    if (missing > 0 && this.#repeated === 0 && outages.length > 0) {
      return notChecked(name, `subscribers could not stay connected: ${reasonOf(outages[0])}`);
    }
    const latency = this.#latencyMs;
    if (latency.count === 0 && missing === 0 && this.#errors.length === 0) {
      return nothingToCheck(name, 'the load published nothing to their topics');
    }
    const delivered = `${latency.count} deliveries to ${this.#clients.length} subscribers`;
    const errors =
      this.#errors.length === 0 ? '' : `; ${this.#errors.length} subscriptions failed: ${reasonOf(this.#errors[0])}`;
    return {
      name,
      passed: missing === 0 && this.#repeated === 0 && errors === '',
      found: `${delivered}, p50 ${latency.percentile(50)} ms, p99 ${latency.percentile(99)} ms; ${missing} missing, ${this.#repeated} repeated${errors}`,
    };
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client.close();
    this.#http[Symbol.dispose]();
  }

  async #begin(user: number): Promise<void> {
    const { url, topics, tokenOf } = this.#options;
    const onConnection = (error: unknown): void =>
      void (error === undefined ? this.#outages.delete(user) : this.#outages.set(user, error));
    const fetch = this.#http.fetch as unknown as typeof globalThis.fetch;
    const client = connect({ url, token: await tokenOf(user), fetch, onConnection });
    this.#clients.push(client);
    const messages = client.subscribe<unknown>(topics[user % topics.length] ?? '');
    const read = async (): Promise<void> => {
      for await (const message of messages) this.#record(Math.floor(user / topics.length), message);
    };
    read().catch((error: unknown) => this.#errors.push(error));
    await messages.ready;
  }

  /** `seat` numbers the subscribers of one topic. */
  #record(seat: number, { id, topic, body, headers, createdAt }: LiveMessage<unknown>): void {
    const key = keyIn(body, headers);
    // Other clients may publish to the topics of a profile.
    if (!key.startsWith(this.#options.keyPrefix)) return;
    this.#latencyMs.record(Math.max(1, Date.now() - createdAt.getTime()));
    const { maxRecorded = defaultMaxRecorded } = this.#options;
    if (this.#deliveries.size >= maxRecorded) this.#awaited ??= this.#firstAcknowledged(maxRecorded);
    if (!this.#deliveries.has(key) && this.#awaited?.has(key) === false) return;
    const first = this.#deliveries.getOrInsertComputed(key, () => ({
      id,
      received: new Uint8Array(this.#seatsOf(topic)),
    }));
    // A publish that was retried at another node can be stored there too, with another id.
    if (first.received[seat] === 1 && first.id === id) this.#repeated++;
    first.received[seat] = 1;
  }

  #firstAcknowledged(count: number): Set<string> {
    const topics = [...this.#options.published.topics()];
    return new Set(topics.flatMap(([, keys]) => [...keys].slice(0, count / topics.length)));
  }

  #missing(): number {
    let missing = 0;
    for (const [topic, keys] of this.#options.published.topics()) {
      const seats = this.#seatsOf(topic);
      for (const key of keys.difference(this.#earlier)) {
        const unseen = this.#awaited?.has(key) === false ? 0 : seats;
        missing += this.#deliveries.get(key)?.received.filter((has) => has === 0).length ?? unseen;
      }
    }
    return missing;
  }

  #seatsOf(topic: string): number {
    const { topics, subscribers } = this.#options;
    return topics.includes(topic) ? Math.ceil((subscribers - topics.indexOf(topic)) / topics.length) : 0;
  }
}

/** Whether the cluster has refused the subscriber, which does not show that messages were lost. */
function isRejection(error: unknown): boolean {
  return ['UNAUTHENTICATED', 'REVOKED', 'FORBIDDEN', 'RATE_LIMITED'].includes(codeOf(error) ?? '');
}
