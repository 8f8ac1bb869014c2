import assert from 'node:assert/strict';
import { after, before } from 'node:test';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { RedisServer } from '@grapevine/test/fixtures/servers/redis-server.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { rateContract } from './rate-contract.fixture.ts';
import { RedisConnection } from './redis-connection.ts';
import { RedisPoints } from './redis-points.ts';

/** The clock of Redis cannot be stopped. So the test creates the key of each window, and lets it last an hour. */
const slowdown = 3_600;
const holdScript = `redis.call('set', KEYS[1], 0, 'EX', ${slowdown}, 'NX')`;
const removeScript = `for _, key in ipairs(redis.call('keys', ARGV[1])) do redis.call('del', key) end`;

let redis: RedisServer;
let points: RedisPoints;
let control: RedisConnection;

before(async () => {
  redis = await RedisServer.start();
  const config = { url: redis.url, timeoutMs: 60_000, gateways: 1 };
  [points, control] = await Promise.all([RedisPoints.open(config, recordingLog().log), RedisConnection.open(config)]);
  await control.first;
  const store = points.open('probe', { perSecond: 1, burst: 1 }, 1);
  await until('Redis counts', () => store.take('probe', 1, 0).then(() => points.countedIn === 'redis'));
});
after(async () => {
  const { countedIn } = points;
  points.stop();
  control.close();
  await redis.stop();
  assert.equal(countedIn, 'redis');
});

const remove = (pattern: string) => control.eval(removeScript, { keys: [], arguments: [pattern] });

rateContract('Redis', async (t) => {
  await remove('*');
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  return {
    connect: () => (name, rate, maxKeys) => {
      const store = points.open(name, rate, maxKeys);
      // Gateways of all releases must agree on these names.
      const prefix = `grapevine:{rates}:${name}:${rate.perSecond}/${rate.burst}`;
      return {
        take: async (key, ...wanted) => {
          const hold = (window) => control.eval(holdScript, { keys: [`${prefix}:${window}:${key}`], arguments: [] });
          await Promise.all(['second', 'stock'].map(hold));
          const taken = await store.take(key, ...wanted);
          return { ...taken, msBeforeNext: taken.msBeforeNext / slowdown };
        },
      };
    },
    nextSecond: async () => {
      await remove('*:second:*');
      t.mock.timers.tick(1_000);
    },
  };
});
