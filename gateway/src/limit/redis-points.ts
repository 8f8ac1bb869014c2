import { setTimeout as delay } from 'node:timers/promises';
import type { RedisLimitsConfig } from '@grapevine/shared/config/schema.ts';
import { type Rate, rateId } from '@grapevine/shared/contracts/edge/rate.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { redisFailure } from '@grapevine/shared/redis/redis-failure.ts';
import { Breaker } from '@grapevine/shared/resilience/breaker.ts';
import type { Logger } from 'pino';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import {
  type CountedIn,
  CountedPoints,
  MemoryPoints,
  type OpenPointStore,
  type PointSource,
  type PointStore,
  type PointsTaken,
} from './point-store.ts';
import { RedisConnection } from './redis-connection.ts';

/** How long Redis is not used after a failure. Then a single request tries Redis again. */
const restMs = 1_000;
/** How long a start waits for the connection. Without a connection, rates are first counted in memory. */
const firstConnectMs = 1_000;

/** Any failure opens the breaker: counting in memory for a second costs nothing. */
const threshold = { failureRatio: 0, windowMs: 10_000 };

/**
 * Counts points in Redis, for all gateways that use it, and in this gateway's memory while Redis is unavailable.
 *
 * A request waits at most `timeoutMs` for Redis. After one failure a breaker stays open for a second, in which Redis is
 * not used; then one request at a time tries Redis again. A hanging Redis therefore does not delay the other requests.
 *
 * While Redis is unavailable, each of the `gateways` gateways allows its share of the rate, and keeps these counts when
 * Redis returns and fails repeatedly. A caller therefore never gets more than twice the rate and twice the burst over
 * any period: once from Redis and once from the gateways. Only a Redis that restarts without its data starts counting
 * from zero, as restarted gateways do.
 *
 * Keys stay in Redis as long as their window lasts and need about 100 bytes each: `maxKeys` does not apply there.
 */
export class RedisPoints implements PointSource {
  readonly #connection: RedisConnection;
  readonly #config: RedisLimitsConfig;
  readonly #logger: Logger;
  readonly #breaker: Breaker;
  /**
   * Why Redis is unavailable; empty while it is available. The reason can change, for example when Redis starts again.
   */
  #reason = '';

  private constructor(config: RedisLimitsConfig, connection: RedisConnection, logger: Logger) {
    this.#config = config;
    this.#connection = connection;
    this.#logger = logger;
    this.#breaker = new Breaker({ threshold, resetMs: () => restMs, timeoutMs: config.timeoutMs });
  }

  /**
   * Connects if Redis is available; otherwise keeps trying in the background. Throws `CONFIG_INVALID` if the password
   * or the certificates cannot be read.
   */
  static async open(config: RedisLimitsConfig, logger: Logger): Promise<RedisPoints> {
    const connection = await RedisConnection.open(config).catch((error: Error) => {
      throw new GrapevineError('CONFIG_INVALID', `Cannot connect to Redis with these files: ${error.message}`);
    });
    await Promise.race([connection.first, delay(firstConnectMs, undefined, { ref: false })]);
    return new RedisPoints(config, connection, logger);
  }

  get countedIn(): CountedIn {
    return this.#breaker.state === 'closed' ? 'redis' : 'insurance';
  }

  readonly open: OpenPointStore = (name, rate, maxKeys) => {
    // In cluster mode, one server has all keys with the same text in braces.
    const prefix = `grapevine:{rates}:${name}:${rateId(rate)}`;
    const place = { storeClient: this.#connection, useRedisPackage: true, rejectIfRedisNotReady: true };
    const shared = new CountedPoints(
      rate,
      (window) => new RateLimiterRedis({ ...place, ...window, keyPrefix: `${prefix}:${window.name}` }),
    );
    const insurance = new MemoryPoints(shareOf(rate, this.#config.gateways), maxKeys);
    return { take: (...wanted) => this.#take(shared, insurance, wanted) };
  };

  stop(): void {
    this.#breaker[Symbol.dispose]();
    this.#connection.close();
  }

  async #take(shared: PointStore, insurance: PointStore, wanted: Parameters<PointStore['take']>): Promise<PointsTaken> {
    if (!this.#breaker.admits) return insurance.take(...wanted);
    const isTrial = this.#breaker.state === 'half-open';
    try {
      const taken = await this.#breaker.run(() => shared.take(...wanted));
      if (this.#reason !== '' && this.countedIn === 'redis') {
        this.#reason = '';
        this.#logger.info('Redis is available again: rates are counted there');
      }
      return taken;
    } catch (error) {
      this.#onFailure(error as NodeJS.ErrnoException, isTrial);
      return insurance.take(...wanted);
    }
  }

  #onFailure(error: NodeJS.ErrnoException, isTrial: boolean): void {
    // Without a connection, a command's own error says only that there is no connection, and not why.
    const reason = this.#connection.failure ?? redisFailure(error, this.#config.url);
    // Other requests that were open at the first failure are not reported.
    if (this.#reason === '' || (isTrial && reason !== this.#reason)) {
      this.#reason = reason;
      this.#logger.warn({ reason }, 'Redis is unavailable: rates are counted in memory');
    }
    // After a failover, a connection can stay open to a server that has become a replica, or that has vanished.
    const staysSilent = isTrial && error.code === 'ETIMEDOUT';
    if (staysSilent || error.message.includes('READONLY')) this.#connection.reconnect();
  }
}

/** Returns the share of a rate that each of `gateways` allows when each counts for itself, rounded up. */
function shareOf(rate: Rate, gateways: number): Rate {
  return Object.fromEntries(Object.entries(rate).map(([limit, count = 0]) => [limit, Math.ceil(count / gateways)]));
}
