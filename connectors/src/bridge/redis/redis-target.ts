import { hash } from 'node:crypto';
import type { Job } from '@grapevine/client/connect.ts';
import type { OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import { headersOfCopy } from '../copied-headers.ts';
import { bodyOf } from '../message-body.ts';
import { copyIdOf, digestOf, makerOf, maxIds, repeatMs } from '../outgoing/copy-id.ts';
import type { Target } from '../outgoing/target.ts';
import { bodyField } from './fields.ts';
import { placeSuffix, RedisConnection } from './redis-connection.ts';

/**
 * Adds an entry and remembers its message in one step, or does nothing if Redis has a copy. KEYS: the stream, and the
 * names of the copies by the time of their entries. ARGV: two names of the copy and the two that releases up to 0.5.0
 * gave it, each with the earliest time at which a copy with that name is accepted; how many names to keep; how many
 * entries to keep and for how long, or nothing; the fields.
 *
 * Redis does not undo a script that fails. The first ZADD changes nothing: it fails before the entry is added if the
 * last ZADD would fail. Trimming comes last for the same reason, and leaves the names alone, so that a removed copy is
 * not added again.
 */
const addOnce = `
for i = 1, 7, 2 do
  local copied = redis.call('ZSCORE', KEYS[2], ARGV[i])
  if copied and tonumber(copied) >= tonumber(ARGV[i + 1]) then return end
end
redis.call('ZADD', KEYS[2], 'XX', 0, '')
redis.call('ZREMRANGEBYRANK', KEYS[2], 0, -ARGV[9])
local entry = redis.call('XADD', KEYS[1], '*', unpack(ARGV, 12))
local added = string.match(entry, '%d+')
-- The clock of Redis may be behind.
local time = math.max(added, ARGV[2])
redis.call('ZADD', KEYS[2], time, ARGV[1], time, ARGV[3])
if ARGV[10] ~= '' then redis.call('XTRIM', KEYS[1], 'MAXLEN', ARGV[10]) end
if ARGV[11] ~= '' then redis.call('XTRIM', KEYS[1], 'MINID', string.format('%.0f', math.max(0, added - ARGV[11]))) end`;

type TargetConfig = NonNullable<OutgoingConfig['redis']>;

/**
 * Longest wait for a reply, in milliseconds. The connection's own limit does not end the wait while other messages are
 * being sent.
 */
const defaultReplyMs = 15_000;

/**
 * Copies messages to a stream of Redis. Connects again after any error: the server may have become a replica, for
 * example.
 */
export class RedisTarget implements Target {
  readonly #trim: TargetConfig['trim'];
  readonly #replyMs: number;
  #connection: RedisConnection;
  #opening: Promise<RedisConnection> | undefined;

  private constructor(connection: RedisConnection, { trim }: TargetConfig, replyMs: number) {
    this.#trim = trim;
    this.#connection = connection;
    this.#replyMs = replyMs;
  }

  static async open(config: TargetConfig, replyMs = defaultReplyMs): Promise<RedisTarget> {
    const target = new RedisTarget(await RedisConnection.open(config), config, replyMs);
    // Redis accepts connections that it does not serve.
    await target.#use((connection) => connection.place());
    return target;
  }

  async isAmong(places: readonly string[]): Promise<boolean> {
    const suffix = placeSuffix(this.#connection.config);
    if (!places.some((place) => place.endsWith(suffix))) return false;
    return places.includes(await this.#use((connection) => connection.place()));
  }

  async store(message: Job, path: readonly string[], route: string): Promise<void> {
    const body = bodyOf(message);
    const fields = [
      ...Object.entries(headersOfCopy(message, path, bodyField)).flat(),
      bodyField,
      typeof body === 'string' ? body : Buffer.from(body),
    ];
    const { key } = this.#connection.config;
    const { maxLength = '', maxAgeMs = '' } = this.#trim ?? {};
    const id = copyIdOf(message, path);
    const names = [hash('sha256', `${id} ${makerOf(message, route)}`), id].flatMap((one) => namesOf(message, one));
    const values = [...[...names.flat(), 2 * maxIds, maxLength, maxAgeMs].map(String), ...fields];
    await this.#use((connection) => connection.send('EVAL', addOnce, '2', key, `${key}:copied`, ...values));
  }

  async close(): Promise<void> {
    await this.#opening?.catch(() => undefined);
    this.#connection.close();
  }

  async #use<Result>(run: (connection: RedisConnection) => Promise<Result>): Promise<Result> {
    const connection = await this.#connected();
    const giveUp = (): void => connection.close(new Error(`Redis did not respond within ${this.#replyMs} ms`));
    const timer = setTimeout(giveUp, this.#replyMs);
    try {
      return await run(connection);
    } catch (error) {
      connection.close(error instanceof Error ? error : undefined);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  async #connected(): Promise<RedisConnection> {
    if (!this.#connection.isOpen) {
      this.#opening ??= RedisConnection.open(this.#connection.config).finally(() => {
        this.#opening = undefined;
      });
      this.#connection = await this.#opening;
    }
    return this.#connection;
  }
}

/**
 * Returns the names of a message for `addOnce`. A copy that is older than the message matches only if the publish was a
 * retry. Otherwise, the copy belongs to an earlier message with the idempotency key, which has been erased since.
 */
function namesOf(message: Job, id: string): (readonly [name: string, earliestMs: number])[] {
  if (message.idempotencyKey === undefined)
    return [
      [id, 0],
      [id, 0],
    ];
  const createdMs = message.createdAt.getTime();
  return [
    [id, createdMs],
    [`${id} ${digestOf(message)}`, createdMs - repeatMs],
  ];
}
