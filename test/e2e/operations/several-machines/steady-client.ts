import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { failureOf } from '@grapevine/shared/node-calls/node-failure.ts';
import { z } from 'zod';
import { type DecodedResponse, type RequestOptions, request } from '../../clients.ts';
import type { NodeApi } from '../../node-api.ts';

const consistencyHeader = 'grapevine-consistency';
/** A gateway can stop while a client connects to it. Nothing of the request has been sent then. */
const beforeRequest = 'disconnected before secure TLS connection was established';
/**
 * The client slows down when the messages of this time are still on their way. Each further one would need a new TLS
 * connection at every layer, and a busy machine would never catch up.
 */
const maxBacklogSeconds = 0.4;
const publishedSchema = z.object({ id: z.string() });

/**
 * A client behind a load balancer: it publishes a message at a steady rate and reads it through another gateway.
 * Requests that did not reach a gateway go to the next one, as a load balancer would do; nothing else is retried.
 */
export class SteadyClient {
  readonly topic: string;
  /** Ids of the messages that were acknowledged. */
  readonly acknowledged: string[] = [];
  readonly errors: string[] = [];
  requests = 0;
  /** Requests that another gateway got because one refused the connection. */
  refused = 0;
  slowestMs = 0;
  readonly #gateways: readonly string[];
  readonly #token: string;

  constructor(topic: string, gateways: readonly string[], token: string) {
    this.topic = topic;
    this.#gateways = gateways;
    this.#token = token;
  }

  /** Runs as long as `work` does, and must get no error. */
  async runDuring(work: () => Promise<unknown>, perSecond: number): Promise<void> {
    const enough = new AbortController();
    const running = this.#run(perSecond, enough.signal);
    await work().finally(() => enough.abort());
    await running;
    const { requests, refused, errors, slowestMs } = this;
    console.log(`  ${requests} requests, ${refused} refused by one gateway, slowest ${Math.round(slowestMs)} ms`);
    assert.deepEqual(errors, []);
  }

  /** Every node must have each acknowledged message exactly once. */
  async checkStored(nodes: readonly NodeApi[]): Promise<void> {
    for (const node of nodes) {
      const ids = (await node.topic(this.topic)).map(({ id }) => id);
      assert.deepEqual(ids.toSorted(), this.acknowledged.toSorted(), `${this.topic} at ${node.name}`);
    }
    console.log(`${this.topic}: ${this.acknowledged.length} acknowledged messages, each once at every node`);
  }

  /** Runs until `signal` aborts, and resolves when all responses have arrived. */
  async #run(perSecond: number, signal: AbortSignal): Promise<void> {
    const open = new Set<Promise<void>>();
    for (let number = 0; !signal.aborted; number++) {
      const pair: Promise<void> = this.#publishAndRead(number).then(() => void open.delete(pair));
      open.add(pair);
      if (open.size >= perSecond * maxBacklogSeconds) await Promise.race(open);
      await delay(1_000 / perSecond);
    }
    await Promise.all(open);
  }

  async #publishAndRead(number: number): Promise<void> {
    const path = `/mobile/v1/topics/${this.topic}/messages`;
    const published = await this.#send(number, path, { json: { body: `message ${number} ${randomUUID()}` } });
    if (published === undefined) return;
    const { id } = publishedSchema.parse(published.body);
    this.acknowledged.push(id);
    const token = published.headers.get(consistencyHeader) ?? '';
    await this.#send(number + 1, `/mobile/v1/messages/${id}`, { headers: { [consistencyHeader]: token } });
  }

  /** Returns the response; undefined for an error, which it records. */
  async #send(first: number, path: string, options: RequestOptions): Promise<DecodedResponse | undefined> {
    this.requests++;
    const startedMs = performance.now();
    const at = new Date().toISOString();
    for (let attempt = 0; attempt < this.#gateways.length; attempt++) {
      const url = `${this.#gateways[(first + attempt) % this.#gateways.length]}${path}`;
      try {
        const response = await request(url, { ...options, token: this.#token });
        this.slowestMs = Math.max(this.slowestMs, performance.now() - startedMs);
        if (response.status < 300) return response;
        this.errors.push(`${at} ${url}: ${response.status} ${JSON.stringify(response.body)}`);
        return undefined;
      } catch (error) {
        const cause = error instanceof Error ? error.cause : error;
        const { kind, message } = failureOf(url, cause, !failedToConnect(cause));
        if (!(kind === 'refused' || message.includes(beforeRequest)) || attempt === this.#gateways.length - 1) {
          this.errors.push(`${at} ${kind} ${message}`);
          return undefined;
        }
        this.refused++;
      }
    }
    return undefined;
  }
}

/** Whether `fetch` failed before it had a connection. */
function failedToConnect(cause: unknown): boolean {
  if (!(cause instanceof Error)) return false;
  const { code, syscall }: NodeJS.ErrnoException = cause;
  return syscall === 'connect' || code === 'UND_ERR_CONNECT_TIMEOUT';
}
