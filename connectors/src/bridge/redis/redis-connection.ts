import type { RedisStreamConfig } from '@grapevine/shared/config/schema.ts';
import { redisFailure } from '@grapevine/shared/redis/redis-failure.ts';
import { redisOptions } from '@grapevine/shared/redis/redis-server.ts';
import { RESP_TYPES, RedisClient } from '@redis/client';

const connectMs = 5_000;
/** Interval of pings, in milliseconds. */
const defaultPingMs = 5_000;
/** Far more than one route has in progress. */
const maxCommands = 1_000;
/**
 * Holds a random name per Redis server. After a loss of data, the name changes, so a stream with the same key is
 * recognized as a different stream.
 */
const nameKey = 'grapevine:bridge';
const typeMapping = { [RESP_TYPES.BLOB_STRING]: Buffer };

/** What is used of the library's client. */
interface Client {
  readonly isOpen: boolean;
  sendCommand<Reply>(command: (string | Buffer)[], options: { typeMapping: typeof typeMapping }): Promise<Reply>;
  destroy(): void;
}

/**
 * One connection to the Redis server of a stream. It is not opened again, because the primary, passwords and
 * certificates may have changed.
 */
export class RedisConnection {
  readonly config: RedisStreamConfig;
  readonly #client: Client;
  #failure: Error | undefined;

  private constructor(config: RedisStreamConfig, client: Client) {
    this.config = config;
    this.#client = client;
  }

  /** Throws if Redis does not accept the connection. It is lost after three times `pingMs` without any traffic. */
  static async open(config: RedisStreamConfig, pingMs = defaultPingMs): Promise<RedisConnection> {
    const options = await redisOptions(config, { connectMs, pingMs, maxCommands });
    // `createClient` builds a class with all commands whenever any option differs from its last call. That blocks the
    // process for 50 ms, so routes that connect at the same time would make each other time out.
    const client = RedisClient.factory({ RESP: options.RESP })(options);
    // Each command reports the error too.
    client.on('error', () => undefined);
    const connection = new RedisConnection(config, client);
    try {
      await client.connect();
    } catch (error) {
      connection.close();
      throw connection.#explained(error);
    }
    return connection;
  }

  get isOpen(): boolean {
    return this.#client.isOpen;
  }

  /**
   * Returns the reply to a command, with buffers for strings. The message of an error says why Redis cannot be used.
   */
  async send<Reply>(...command: (string | Buffer)[]): Promise<Reply> {
    try {
      return await this.#client.sendCommand<Reply>(command, { typeMapping });
    } catch (error) {
      throw this.#failure ?? this.#explained(error);
    }
  }

  /**
   * Returns a name for the stream that no other stream has. Writes only the first time, because a full server refuses
   * writes.
   */
  async place(): Promise<string> {
    const read = () => this.send<Buffer | null>('GET', nameKey);
    const create = () => this.send('SET', nameKey, crypto.randomUUID().slice(0, 13), 'NX');
    return `redis:${(await read()) ?? (await create().then(read))}${placeSuffix(this.config)}`;
  }

  /** Commands in progress reject, with `failure` if there is one. Redis may still execute them. */
  close(failure?: Error): void {
    this.#failure ??= failure;
    this.#client.destroy();
  }

  #explained(error: unknown): Error {
    return new Error(redisFailure(error, this.config.url), { cause: error });
  }
}

/** Returns the suffix of `place()` for a stream with this key, which is the same in every Redis. */
export function placeSuffix({ key }: RedisStreamConfig): string {
  return `/${encodeURIComponent(key)}`;
}
