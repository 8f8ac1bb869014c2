import { GrapevineError, type Publication, type PublishResult } from '@grapevine/client/connect.ts';
import { draftSchema } from '@grapevine/shared/contracts/message.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { Registry } from 'prom-client';
import { type IncomingPorts, IncomingRoute } from './incoming-route.ts';
import { RouteMetrics } from './route-metrics.ts';

const maxRequestBytes = 2 * 1024 * 1024;

/**
 * Publishes in memory, once for each idempotency key, with the limits of the API. Refuses the text `refused`, but not as a dead letter, and
 * requests with a topic that ends with `secret`.
 */
export class MemoryCluster {
  readonly stored = new Map<string, Publication>();
  /** Those of the route that was started last. */
  metrics = new Registry();

  in(topic: string): Publication[] {
    return [...this.stored.values()].filter((one) => one.topic === topic);
  }

  bodiesIn(topic: string): unknown[] {
    return this.in(topic).map(({ body }) => body);
  }

  async publishAll(messages: readonly Publication[]): Promise<PublishResult[]> {
    if (Buffer.byteLength(JSON.stringify(messages)) > maxRequestBytes) {
      throw new GrapevineError('PAYLOAD_TOO_LARGE', 'too large');
    }
    if (messages.some(({ topic }) => topic.endsWith('secret'))) throw new GrapevineError('FORBIDDEN', 'not allowed');
    return messages.map((message) => {
      if (message.body === 'refused' && !message.topic.endsWith('.dead')) {
        return { error: new GrapevineError('SCHEMA_MISMATCH', 'not an order') };
      }
      const { error } = draftSchema.safeParse({ ...message, body: '' });
      if (error !== undefined) return { error: new GrapevineError('INVALID_ARGUMENT', error.message) };
      const id = message.idempotencyKey ?? `${this.stored.size}`;
      if (!this.stored.has(id)) this.stored.set(id, message);
      return { id, idMayChange: false };
    });
  }

  async publish(topic: string, body: unknown, { key = 'none' } = {}): Promise<never> {
    return this.publishAll([{ topic, body, key }]) as never;
  }

  async messages(topic: string): Promise<never> {
    const newest = [...new Map(this.in(topic).map((one) => [one.key, one])).values()];
    return { messages: newest.map((one) => ({ ...one, createdAt: new Date() })) } as never;
  }

  /** Starts the incoming route `test` to this cluster. */
  startRoute(openSource: IncomingPorts['openSource'], { topic = 'copies', start = 'all' } = {}): IncomingRoute {
    this.metrics = new Registry();
    const metrics = new RouteMetrics(this.metrics);
    const ports = { openSource, clock: systemClock, random: new SeededRandom(1), metrics, logger: recordingLog().log };
    return new IncomingRoute('test', { direction: 'in', topic, start, acks: 1 }, { ...ports, grapevine: this });
  }
}
