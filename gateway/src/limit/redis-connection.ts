import type { RedisLimitsConfig } from '@grapevine/shared/config/schema.ts';
import { redisFailure } from '@grapevine/shared/redis/redis-failure.ts';
import { type RedisOptions, redisOptions } from '@grapevine/shared/redis/redis-server.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { createClient } from '@redis/client';

const limits = {
  connectMs: 1_000,
  pingMs: 1_000,
  // The most commands that can wait for Redis: far more than a gateway sends before it falls back to counting in
  // memory, and a limit on the memory for these commands.
  maxCommands: 50_000,
};
/** Milliseconds between two attempts to connect. */
const reconnectMs = 250;

/** The members of the library's client that this file uses. */
interface Client {
  readonly isReady: boolean;
  eval(script: string, options: EvalOptions): Promise<unknown>;
  destroy(): void;
}

interface EvalOptions {
  readonly keys: string[];
  readonly arguments: string[];
}

/** Stays connected to Redis until it is closed. Each connection uses the current password and certificates. */
export class RedisConnection {
  readonly #config: RedisLimitsConfig;
  readonly #closing = new AbortController();
  readonly #first = Promise.withResolvers<void>();
  /** Resolves with the first connection. */
  readonly first = this.#first.promise;
  #client: Client | undefined;
  #failure: string | undefined;

  private constructor(config: RedisLimitsConfig) {
    this.#config = config;
  }

  /** Connects in the background. Throws if the password or the certificates cannot be read. */
  static async open(config: RedisLimitsConfig): Promise<RedisConnection> {
    const connection = new RedisConnection(config);
    void connection.#stayConnected(await redisOptions(config, limits));
    return connection;
  }

  get isReady(): boolean {
    return this.#client?.isReady === true;
  }

  /** Why there is no connection; undefined while there is a connection. */
  get failure(): string | undefined {
    return this.#failure;
  }

  /** Runs a script. Rejects immediately without a connection. */
  async eval(script: string, options: EvalOptions): Promise<unknown> {
    if (this.#client === undefined) throw new Error('There is no connection to Redis.');
    return this.#client.eval(script, options);
  }

  /** Replaces an open connection. The new connection may lead to another server. */
  reconnect(): void {
    if (this.isReady) this.#client?.destroy();
  }

  close(): void {
    this.#closing.abort();
    this.#client?.destroy();
  }

  async #stayConnected(options: RedisOptions): Promise<void> {
    const { signal } = this.#closing;
    for (let next: RedisOptions | undefined = options; !signal.aborted; next = undefined) {
      try {
        await this.#connect(next ?? (await redisOptions(this.#config, limits)));
      } catch (error) {
        this.#failure = redisFailure(error, this.#config.url);
      }
      await pause(reconnectMs, signal);
    }
  }

  /** Returns when the connection is lost. */
  async #connect(options: RedisOptions): Promise<void> {
    const client = createClient(options);
    const lost = new Promise((resolve) => client.once('terminated', resolve).once('end', resolve));
    client.on('error', (error: Error) => {
      this.#failure = redisFailure(error, this.#config.url);
    });
    this.#client = client;
    try {
      await client.connect();
      this.#failure = undefined;
      this.#first.resolve();
      await lost;
    } finally {
      client.destroy();
    }
  }
}
