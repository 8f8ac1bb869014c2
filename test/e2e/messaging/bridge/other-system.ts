import { DeliverPolicy, jetstream } from '@nats-io/jetstream';
import { createClient } from '@redis/client';
import { NatsServer } from '../../../fixtures/servers/nats-server.ts';
import { RedisServer } from '../../../fixtures/servers/redis-server.ts';

/** A server to which messages are copied, and from which they come back. */
export interface OtherSystem extends AsyncDisposable {
  readonly name: string;
  /** How routes in both directions name it. */
  readonly settings: object;
  kill(): Promise<void>;
  restart(): Promise<void>;
  /** The bodies of all copies, in their order. */
  bodies(): Promise<string[]>;
}

const stream = 'ORDERS';
/** Entries in one request. */
const batch = 1_000;

export async function startNats(): Promise<OtherSystem> {
  const server = await NatsServer.start();
  return {
    name: 'nats-server',
    settings: { nats: { servers: [server.url], stream } },
    kill: () => server.kill(),
    restart: () => server.restart(),
    bodies: async () => {
      const connection = await server.connect();
      const consumer = await jetstream(connection).consumers.get(stream, { deliver_policy: DeliverPolicy.All });
      const bodies: string[] = [];
      for (let { num_pending: left } = await consumer.info(true); left > 0;) {
        for await (const message of await consumer.fetch({ max_messages: Math.min(left, batch) })) {
          bodies.push(message.string());
          left = message.info.pending;
        }
      }
      await connection.close();
      return bodies;
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}

export async function startRedis(): Promise<OtherSystem> {
  const server = await RedisServer.start('--appendonly', 'yes');
  return {
    name: 'redis-server',
    settings: { redis: { url: server.url, key: stream } },
    kill: () => server.kill(),
    restart: () => server.restart(),
    bodies: async () => {
      const client = createClient({ url: server.url });
      await client.connect();
      const bodies: string[] = [];
      for (let last = '-'; ;) {
        const entries = (await client.xRange(stream, last, '+', { COUNT: batch })) ?? [];
        for (const { id, message } of entries) {
          bodies.push(message['body'] ?? '');
          last = `(${id}`;
        }
        if (entries.length < batch) break;
      }
      client.destroy();
      return bodies;
    },
    [Symbol.asyncDispose]: () => server.stop(),
  };
}
