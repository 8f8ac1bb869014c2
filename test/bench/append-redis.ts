import type { Appender } from './append.ts';
import { RedisServer } from './redis-server.ts';

/** Appends with `XADD` to a Redis server that syncs its append-only file before it responds. */
export class RedisAppender implements Appender {
  readonly #server: RedisServer;

  private constructor(server: RedisServer) {
    this.#server = server;
  }

  /** `redis-server` must be on PATH. Its data and socket go into `folder`. */
  static async start(directory: string): Promise<RedisAppender> {
    return new RedisAppender(await RedisServer.start(directory));
  }

  append(body: string): Promise<string> {
    return this.#server.client.xAdd('bench', '*', { body });
  }

  close(): Promise<void> {
    return this.#server.close();
  }
}
