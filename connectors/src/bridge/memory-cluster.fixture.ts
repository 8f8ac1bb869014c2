import { GrapevineError, type PageOptions, type Publication, type PublishResult } from '@grapevine/client/connect.ts';
import { draftSchema } from '@grapevine/shared/contracts/messages/message.ts';
import { deliveryProblem } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { Registry } from '@prometheus-io/client';
import { type IncomingPorts, IncomingRoute } from './incoming/incoming-route.ts';
import { RouteMetrics } from './route-metrics.ts';

const maxRequestBytes = 2 * 1024 * 1024;

/**
 * Publishes in memory, once for each idempotency key, with the limits of the API. Refuses the text `refused`, but not
 * as a dead letter, and requests with a topic that ends with `secret`.
 */
export class MemoryCluster {
  readonly stored = new Map<string, Publication>();
  /** Those of the route that was started last. */
  metrics = new Registry();
  #unnamed = 0;

  in(topic: string): Publication[] {
    return [...this.stored.values()].filter((one) => one.topic === topic);
  }

  bodiesIn(topic: string): unknown[] {
    return this.in(topic).map(({ body }) => body);
  }

  async publishAll(
    messages: readonly Publication[],
    { atomic }: { atomic?: boolean | undefined } = {},
  ): Promise<PublishResult[]> {
    if (Buffer.byteLength(JSON.stringify(messages)) > maxRequestBytes) {
      throw new GrapevineError('PAYLOAD_TOO_LARGE', 'too large');
    }
    if (messages.some(({ topic }) => topic.endsWith('secret'))) throw new GrapevineError('FORBIDDEN', 'not allowed');
    const errors = messages.map(refusalOf);
    return messages.map((message, i) => {
      const error = atomic ? errors.find(Boolean) : errors[i];
      if (error !== undefined) return { error };
      const id = message.idempotencyKey ?? `${++this.#unnamed}`;
      if (!this.stored.has(id)) this.stored.set(id, message);
      return { id, idMayChange: false };
    });
  }

  /** Erases the messages of a topic, and with them their idempotency keys. */
  erase(topic: string): void {
    for (const [id, message] of this.stored) if (message.topic === topic) this.stored.delete(id);
  }

  async publish(topic: string, body: unknown, { key = 'none' } = {}): Promise<never> {
    return this.publishAll([{ topic, body, key }]) as never;
  }

  /** Returns the newest message of each key. */
  async messages(topic: string, { last, before }: PageOptions = {}): Promise<never> {
    const all = this.in(topic);
    const byKey = new Map(all.map((one) => [one.key, one]));
    const newest = all.filter((one) => byKey.get(one.key) === one).slice(0, before ? Number(before) : undefined);
    const start = Math.max(0, newest.length - (last ?? newest.length));
    const messages = newest.slice(start).map((one) => ({ ...one, createdAt: new Date() }));
    return { messages, hasPreviousPage: start > 0, startCursor: String(start) } as never;
  }

  /** Starts an incoming route to this cluster. */
  startRoute(openSource: IncomingPorts['openSource'], options = {}, name = 'test'): IncomingRoute {
    this.metrics = new Registry();
    const metrics = new RouteMetrics(this.metrics);
    const ports = { openSource, clock: systemClock, random: new SeededRandom(1), metrics, logger: recordingLog().log };
    const config = { direction: 'in', topic: 'copies', start: 'all', acks: 1, ...options } as const;
    return new IncomingRoute(name, config, { ...ports, grapevine: this });
  }
}

function refusalOf(message: Publication): GrapevineError | undefined {
  if (message.body === 'refused' && !message.topic.endsWith('.dead')) {
    return new GrapevineError('SCHEMA_MISMATCH', 'not an order');
  }
  const { error } = draftSchema.safeParse({ ...message, body: '' });
  const problem = error?.message ?? deliveryProblem(message.headers ?? {});
  return problem === undefined ? undefined : new GrapevineError('INVALID_ARGUMENT', problem);
}
