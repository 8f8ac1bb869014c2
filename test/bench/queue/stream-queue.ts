import { body, type JobQueue } from '../queue.ts';
import type { RedisClient, RedisServer } from '../redis-server.ts';
import type { JobFlow } from './job-flow.ts';

const group = 'workers';

/** A stream with a consumer group. Each client has its own connection, because reads block it. */
export class StreamQueue implements JobQueue {
  readonly #server: RedisServer;
  #runs = 0;

  constructor(server: RedisServer) {
    this.#server = server;
  }

  get pid(): number {
    return this.#server.pid;
  }

  async process(flow: JobFlow): Promise<void> {
    const { batch, clients } = flow.load;
    const stream = `bench-${++this.#runs}`;
    await this.#server.client.sendCommand(['XGROUP', 'CREATE', stream, group, '$', 'MKSTREAM']);
    const publish = async (client: RedisClient): Promise<void> => {
      while (await flow.mayPublish(batch)) {
        await Promise.all(Array.from({ length: batch }, () => client.xAdd(stream, '*', { body })));
      }
    };
    const work = async (client: RedisClient, name: string): Promise<void> => {
      const read = ['XREADGROUP', 'GROUP', group, name, 'COUNT', `${batch}`, 'BLOCK', '100', 'STREAMS', stream, '>'];
      while (!flow.over.aborted) {
        const ids = idsOf(await client.sendCommand(read));
        if (ids.length === 0) continue;
        await client.sendCommand(['XACK', stream, group, ...ids]);
        flow.finish(ids.length);
      }
    };
    const connections = await Promise.all(Array.from({ length: 2 * clients }, () => this.#connect()));
    await Promise.all(connections.map((client, i) => (i % 2 === 0 ? publish(client) : work(client, `${i}`))));
    await Promise.all(connections.map((client) => client.close()));
    await this.#server.client.sendCommand(['DEL', stream]);
  }

  close(): Promise<void> {
    return this.#server.close();
  }

  async #connect(): Promise<RedisClient> {
    const client = this.#server.client.duplicate();
    client.on('error', () => {});
    await client.connect();
    return client;
  }
}

/** The reply is null, or maps the stream to its entries, each with its id first. */
function idsOf(reply: unknown): string[] {
  const [entries = []] = Object.values((reply ?? {}) as Readonly<Record<string, readonly (readonly [string])[]>>);
  return entries.map(([id]) => id);
}
