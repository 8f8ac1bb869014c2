import type { IncomingConfig, OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import type { ReceiptTopic, Source, Start } from './incoming/source.ts';
import { JetStreamSource } from './nats/jetstream-source.ts';
import { JetStreamTarget } from './nats/jetstream-target.ts';
import type { Target } from './outgoing/target.ts';
import { RedisSource } from './redis/redis-source.ts';
import { RedisTarget } from './redis/redis-target.ts';

/**
 * Connects an outgoing route to its system. `since`: when the oldest message was published that may have been stored
 * without being settled.
 */
export async function openTarget({ nats, redis, topics }: OutgoingConfig, since: Date): Promise<Target> {
  if (redis !== undefined) return RedisTarget.open(redis);
  if (nats !== undefined) return JetStreamTarget.open({ nats, topics }, since);
  throw noSystem();
}

/** Connects an incoming route to its system. */
export async function openSource(
  { nats, redis, postgres }: IncomingConfig,
  start: Start,
  receipts: ReceiptTopic,
): Promise<Source> {
  if (postgres !== undefined) {
    return (await import('./postgres/outbox-source.ts')).OutboxSource.open(postgres, start, receipts);
  }
  if (redis !== undefined) return RedisSource.open(redis, start);
  if (nats !== undefined) return JetStreamSource.open(nats, start);
  throw noSystem();
}

function noSystem(): Error {
  return new Error('the configuration names no other system');
}
