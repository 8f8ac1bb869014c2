import { setTimeout as delay } from 'node:timers/promises';
import type { RedisLimitsConfig } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { redisFailure } from '@grapevine/shared/redis-failure.ts';
import CircuitBreaker from 'opossum';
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
  type Rate,
  windowsOf,
} from './point-store.ts';
import { RedisConnection } from './redis-connection.ts';

/** How long Redis is not used after a failure. Then a single request tries it. */
const restMs = 1_000;
/** How long a start waits for the connection. Without one, rates are first counted in memory. */
const firstConnectMs = 1_000;

interface PointRequest {
  readonly shared: PointStore;
  readonly insurance: PointStore;
  readonly key: string;
  readonly points: number;
}

/**
 * Counts points in Redis, for all gateways that use it, and in this gateway's memory while Redis is unavailable.
 *
 * A request waits at most `timeoutMs` for Redis. After one failure a breaker stays open for a second, in which Redis is
 * not used; then one request at a time tries it. A hanging Redis therefore does not delay the others.
 *
 * While Redis is unavailable, each of `gateways` allows its share of the rate, and keeps these counts when Redis
 * returns and fails repeatedly. A caller therefore never gets more than twice the rate and twice the burst over any
 * period: once from Redis and once from the gateways. Only a Redis that restarts without its data starts counting from
 * zero, as restarted gateways do.
 *
 * Keys stay in Redis as long as their window lasts and need about 100 bytes each: `maxKeys` does not apply there.
 */
export class RedisPoints implements PointSource {
  readonly #connection: RedisConnection;
  readonly #gateways: number;
  readonly #breaker: CircuitBreaker<[PointRequest], PointsTaken>;
  #lastReason = '';

  private constructor({ url, timeoutMs, gateways }: RedisLimitsConfig, connection: RedisConnection, log: Logger) {
    this.#gateways = gateways;
    this.#connection = connection;
    this.#breaker = new CircuitBreaker(({ shared, key, points }) => shared.take(key, points), {
      name: 'redis',
      timeout: timeoutMs,
      resetTimeout: restMs,
      // Any failure opens it: counting in memory for a second costs nothing.
      errorThresholdPercentage: 0,
      volumeThreshold: 0,
      rollingPercentilesEnabled: false,
      enableSnapshots: false,
    });
    this.#breaker.fallback(({ insurance, key, points }: PointRequest) => insurance.take(key, points));
    this.#breaker.on('failure', (error: NodeJS.ErrnoException) => {
      // Without a connection, a command's own error says only that.
      this.#lastReason = connection.failure ?? redisFailure(error, url);
      // After a failover, a connection can stay open to a server that has become a replica, or that has vanished.
      const staysSilent = error.code === 'ETIMEDOUT' && this.#breaker.halfOpen;
      if (staysSilent || error.message.includes('READONLY')) connection.reconnect();
    });
    this.#reportChanges(log);
  }

  /**
   * Connects if Redis is available; otherwise keeps trying in the background. Throws `CONFIG_INVALID` if the password or
   * the certificates cannot be read.
   */
  static async open(config: RedisLimitsConfig, log: Logger): Promise<RedisPoints> {
    const connection = await connectTo(config);
    await Promise.race([connection.first, delay(firstConnectMs, undefined, { ref: false })]);
    return new RedisPoints(config, connection, log);
  }

  get countedIn(): CountedIn {
    return this.#breaker.closed ? 'redis' : 'insurance';
  }

  readonly open: OpenPointStore = (name, rate, maxKeys) => {
    // In cluster mode, one server has all keys with the same text in braces.
    const windows = windowsOf(rate, `grapevine:{rates}:${name}:${rate.perSecond}/${rate.burst}`);
    const place = { storeClient: this.#connection, useRedisPackage: true, rejectIfRedisNotReady: true };
    const shared = new CountedPoints(
      new RateLimiterRedis({ ...place, ...windows.lasting }),
      new RateLimiterRedis({ ...place, ...windows.stock }),
    );
    const insurance = new MemoryPoints(shareOf(rate, this.#gateways), maxKeys);
    return { take: (key, points) => this.#breaker.fire({ shared, insurance, key, points }) };
  };

  stop(): void {
    this.#breaker.shutdown();
    this.#connection.close();
  }

  #reportChanges(log: Logger): void {
    /** Empty while Redis is available. Otherwise, the reason can change, for example when it starts again. */
    let reason = '';
    this.#breaker.on('open', () => {
      if (reason === this.#lastReason) return;
      reason = this.#lastReason;
      log.warn({ reason }, 'Redis is unavailable: rates are counted in memory');
    });
    this.#breaker.on('close', () => {
      if (reason !== '') log.info('Redis is available again: rates are counted there');
      reason = '';
    });
  }
}

/**
 * Returns the share of a rate that each of `gateways` allows when each counts for itself; at least one request per
 * second.
 */
function shareOf({ perSecond, burst }: Rate, gateways: number): Rate {
  return { perSecond: Math.ceil(perSecond / gateways), burst: Math.ceil(burst / gateways) };
}

async function connectTo(config: RedisLimitsConfig): Promise<RedisConnection> {
  try {
    return await RedisConnection.open(config);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    throw new GrapevineError('CONFIG_INVALID', `Cannot connect to Redis with these files: ${reason}`);
  }
}
