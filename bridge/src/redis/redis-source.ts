import { hash } from 'node:crypto';
import type { RedisStreamConfig } from '@grapevine/shared/config/schema.ts';
import { RESP_TYPES } from '@redis/client';
import { maxBatch, type Position, type Source, type SourceMessage, type Start } from '../source.ts';
import { contentOf } from './fields.ts';
import { connectToRedis, explained, isReply, placeOf, type RedisConnection } from './redis-connection.ts';

/** Longest wait for a new entry, in milliseconds. */
const waitMs = 5_000;
const beginning = '0-0';
/**
 * How much of a stream is read again if its end is before a saved position, in milliseconds: more than clocks differ. The copies of earlier
 * entries may have expired, so that they would be stored twice.
 */
const rereadMs = 60_000;

/** Entries of a stream, each with its id and its fields. */
type Entries = readonly (readonly [Buffer, readonly Buffer[]])[];

/** Reads a stream of Redis in order. */
export class RedisSource implements Source {
  readonly place: string;
  readonly start: Position;
  readonly isRenumbered = false;
  readonly #config: RedisStreamConfig;
  readonly #connection: RedisConnection;
  #last: string;

  private constructor(place: string, start: string, config: RedisStreamConfig, connection: RedisConnection) {
    this.place = place;
    this.start = { position: start };
    this.#last = start;
    this.#config = config;
    this.#connection = connection;
  }

  /** The stream need not exist yet. */
  static async open(config: RedisStreamConfig, start: Start): Promise<RedisSource> {
    const connection = await connectToRedis(config);
    try {
      const { key } = config;
      const place = await placeOf(connection, key);
      return new RedisSource(place, await positionOf(start, place, key, connection), config, connection);
    } catch (error) {
      connection.destroy();
      throw explained(error, config);
    }
  }

  async next(): Promise<readonly SourceMessage[]> {
    const { key } = this.#config;
    const messages = (await this.#read(key)).map(([id, fields]) => ({
      position: String(id),
      mark: hash('sha256', Buffer.concat(fields)).slice(0, 16),
      subject: key,
      ...contentOf(fields),
    }));
    this.#last = messages.at(-1)?.position ?? this.#last;
    return messages;
  }

  async #read(key: string): Promise<Entries> {
    const command = ['XREAD', 'COUNT', `${maxBatch}`, 'BLOCK', `${waitMs}`, 'STREAMS', key, this.#last];
    const typeMapping = { [RESP_TYPES.BLOB_STRING]: Buffer };
    try {
      const reply = await this.#connection.sendCommand<readonly (readonly [Buffer, Entries])[] | null>(command, {
        typeMapping,
      });
      return reply?.[0]?.[1] ?? [];
    } catch (error) {
      throw explained(error, this.#config);
    }
  }

  async close(): Promise<void> {
    this.#connection.destroy();
  }
}

/** Returns the position before the first entry. It is never after the last one: that would look as if the stream had lost entries. */
async function positionOf(start: Start, place: string, key: string, connection: RedisConnection): Promise<string> {
  if (start === 'all') return beginning;
  const last = await lastIdOf(key, connection);
  if (start === 'new') return last;
  if (start instanceof Date) {
    // The last id that an entry with an earlier time can have.
    const before = `${Math.max(0, start.getTime() - 1)}-18446744073709551615`;
    return orderOf(before) < orderOf(last) ? before : last;
  }
  if (start.place !== place) return beginning;
  if (orderOf(last) >= orderOf(start.position)) return start.position;
  // It was deleted or restored, or a replica without the last entries took over. There can already be new entries with earlier ids.
  return `${Math.max(0, Number.parseInt(last, 10) - rereadMs)}-0`;
}

/** Returns the last id that the stream has ever had. */
async function lastIdOf(key: string, connection: RedisConnection): Promise<string> {
  try {
    return (await connection.xInfoStream(key))['last-generated-id'];
  } catch (error) {
    if (isReply(error, 'ERR no such key')) return beginning;
    throw error;
  }
}

/** Returns a number that is higher for later ids. They consist of two numbers of 64 bits, `milliseconds-counter`. */
function orderOf(id: string): bigint {
  const [milliseconds = '', counter = ''] = id.split('-');
  return (BigInt(milliseconds) << 64n) + BigInt(counter);
}
