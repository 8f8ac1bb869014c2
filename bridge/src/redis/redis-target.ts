import type { Job } from '@grapevine/client/connect.ts';
import type { RedisStreamConfig } from '@grapevine/shared/config/schema.ts';
import { headersOfCopy } from '../copied-headers.ts';
import { copyIdOf, maxIds } from '../copy-id.ts';
import { bodyOf } from '../message-body.ts';
import type { Target } from '../target.ts';
import { bodyField } from './fields.ts';
import { connectToRedis, explained, placeOf, type RedisConnection } from './redis-connection.ts';

/**
 * Adds an entry and remembers the id of its message in one step, or does nothing if Redis has the id. KEYS: the stream, and the ids by the
 * time of their entries. ARGV: the id, how many ids to keep, and the fields.
 */
const addOnce = `
if redis.call('ZSCORE', KEYS[2], ARGV[1]) then return end
local entry = redis.call('XADD', KEYS[1], '*', unpack(ARGV, 3))
redis.call('ZADD', KEYS[2], string.match(entry, '%d+'), ARGV[1])
redis.call('ZREMRANGEBYRANK', KEYS[2], 0, -1 - ARGV[2])`;

interface Opened {
  readonly connection: RedisConnection;
  readonly place: string;
}

/** Copies messages to a stream of Redis. Connects again when it is needed after a loss. */
export class RedisTarget implements Target {
  readonly #config: RedisStreamConfig;
  #opened: Opened;
  #opening: Promise<Opened> | undefined;

  private constructor(config: RedisStreamConfig, opened: Opened) {
    this.#config = config;
    this.#opened = opened;
  }

  static async open(config: RedisStreamConfig): Promise<RedisTarget> {
    return new RedisTarget(config, await connect(config));
  }

  async isAmong(places: readonly string[]): Promise<boolean> {
    return places.includes(this.#opened.place);
  }

  async store(message: Job, path: readonly string[]): Promise<void> {
    const body = bodyOf(message);
    const fields = [
      ...Object.entries(headersOfCopy(message, path)).flat(),
      bodyField,
      typeof body === 'string' ? body : Buffer.from(body),
    ];
    const { key } = this.#config;
    const connection = await this.#connected();
    try {
      await connection.eval(addOnce, {
        keys: [key, `${key}:copied`],
        arguments: [copyIdOf(message, path), String(maxIds), ...fields],
      });
    } catch (error) {
      throw explained(error, this.#config);
    }
  }

  async close(): Promise<void> {
    this.#opened.connection.destroy();
  }

  async #connected(): Promise<RedisConnection> {
    if (!this.#opened.connection.isOpen) {
      this.#opening ??= connect(this.#config).finally(() => {
        this.#opening = undefined;
      });
      this.#opened = await this.#opening;
    }
    return this.#opened.connection;
  }
}

async function connect(config: RedisStreamConfig): Promise<Opened> {
  const connection = await connectToRedis(config);
  try {
    return { connection, place: await placeOf(connection, config.key) };
  } catch (error) {
    connection.destroy();
    throw explained(error, config);
  }
}
