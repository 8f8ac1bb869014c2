import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { RedisServer } from '../../fixtures/servers/redis-server.ts';
import { until } from '../../fixtures/until.ts';
import { type GatewayProcess, readyPorts, startProcess, startWorkers } from '../support/gateway-process.ts';
import { type RecordingUpstream, startRecordingUpstream } from '../support/recording-upstream.ts';
import { signWithHmac } from '../support/running-gateway.ts';

const patientMs = 60_000;
/** Never limits the tests: `burst` at once, and almost nothing afterwards. */
const rate = { perSecond: 1, burst: 40 };

/** Redis may be slow on a busy machine, which must not count as an outage. */
const patientTimeoutMs = 5_000;

let upstream: RecordingUpstream;
let redis: RedisServer;
let gateways: readonly Running[] = [];

interface Running extends GatewayProcess {
  readonly url: string;
  readonly adminUrl: string;
}

before(async () => {
  [upstream, redis] = await Promise.all([startRecordingUpstream(), RedisServer.start()]);
});
after(() => Promise.all([upstream.stop(), redis.stop()]));

/** Restarts the gateways with this many workers each. */
async function startGateways(workers: readonly number[], timeoutMs: number): Promise<void> {
  gateways = await Promise.all(
    workers.map(async (count) => {
      const started = await startWorkers(count, {
        GRAPEVINE_GATEWAY__UPSTREAMS__WEB: JSON.stringify([upstream.url]),
        GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: JSON.stringify(rate),
        GRAPEVINE_GATEWAY__RATE_LIMIT__REDIS: JSON.stringify({ url: redis.url, timeoutMs, gateways: workers.length }),
      });
      const { http, admin } = await readyPorts(started);
      return { ...started, url: `http://127.0.0.1:${http}`, adminUrl: `http://127.0.0.1:${admin}` };
    }),
  );
}

async function killGateways(): Promise<void> {
  for (const { child } of gateways) child.kill('SIGKILL');
  await Promise.all(gateways.map(({ exit }) => exit));
}

async function allCountIn(place: 'redis' | 'insurance'): Promise<void> {
  for (const gateway of gateways) await until(`${place} counts`, () => countsIn(gateway, place), patientMs);
}

/** A request that uses the limits of a gateway. It is needed because an outage is only noticed when Redis is used. */
async function countsIn(gateway: Running, place: string): Promise<boolean> {
  await ask(gateway, 'probe');
  const limits = (await (await fetch(`${gateway.adminUrl}/limits`)).json()) as { countedIn: string };
  return limits.countedIn === place;
}

const tokens = new Map<string, Promise<string>>();

async function ask({ url }: Running, subject: string): Promise<number> {
  const token = tokens.get(subject) ?? signWithHmac(subject);
  tokens.set(subject, token);
  const headers = { authorization: `Bearer ${await token}` };
  const response = await fetch(`${url}/web/x`, { headers });
  await response.arrayBuffer();
  return response.status;
}

/** Sends `count` requests to each gateway at once and returns how many pass. Any status but 200 or 429 is an error. */
async function transientStatuses(count: number, subject: string): Promise<number> {
  const asked = gateways.flatMap((gateway) => Array.from({ length: count }, () => ask(gateway, subject)));
  const statuses = await Promise.all(asked);
  assert.deepEqual(
    statuses.filter((status) => status !== 200 && status !== 429),
    [],
  );
  return statuses.filter((status) => status === 200).length;
}

/** At least the burst, one more for each second on a busy machine, and always less than twice as many. */
function assertOneLimit(passed: number): void {
  assert.ok(passed >= rate.burst && passed < 2 * rate.burst, `${passed} passed; the burst is ${rate.burst}`);
}

describe('two gateways, one of them with two workers', () => {
  before(async () => {
    await startGateways([1, 2], patientTimeoutMs);
    // Connecting can take longer than the gateways wait for it.
    await allCountIn('redis');
  });
  after(killGateways);

  test('share one limit for each caller', async () => {
    assertOneLimit(await transientStatuses(rate.burst, 'alice'));
    assertOneLimit(await transientStatuses(rate.burst, 'bob'));
    assert.match(await redis.ask('KEYS *principal*alice'), /^\*[12]\r\n/);
    assert.match(
      await (await fetch(`${gateways[1]?.adminUrl}/metrics`)).text(),
      /rates_counted_in\{place="redis"[^}]*\} 1/,
    );
  });

  test('while Redis is down each allows its share, and Redis counts again when it is back', async () => {
    await redis.kill();
    // All of them count, although every one finds that Redis is unavailable.
    assertOneLimit(await transientStatuses(rate.burst, 'carol'));
    await allCountIn('insurance');
    await redis.restart();
    await allCountIn('redis');
    assertOneLimit(await transientStatuses(rate.burst, 'dave'));
    const lines = (): string => gateways[0]?.output() ?? '';
    await until('the gateway logs the return of Redis', () => lines().includes('Redis is available again'));
    assert.match(lines(), /"level":"warn".*Redis is unavailable/);
  });
});

describe('a gateway that waits for Redis only briefly', () => {
  before(() => redis.kill());
  after(killGateways);

  test('starts while Redis is down', async () => {
    await startGateways([1], 50);
    assert.equal(await transientStatuses(3, 'alice'), 3);
    await redis.restart();
    await allCountIn('redis');
  });

  test('is not delayed for long by a Redis that hangs, and allows at most twice the limit', async () => {
    await transientStatuses(rate.burst, 'bob');
    await redis.hang();
    const again = await transientStatuses(rate.burst, 'bob');
    assert.ok(again < 2 * rate.burst, `${again} more passed`);
    await allCountIn('insurance');
    redis.resume();
    await allCountIn('redis');
  });
});

test('a password in the URL is rejected, and so is a missing file', async () => {
  const refusals = [
    [{ url: 'redis://:secret@127.0.0.1' }, /passwordFile/],
    [{ url: redis.url, passwordFile: '/absent' }, /\/absent[^\n]*CONFIG_INVALID/],
  ] as const;
  await Promise.all(
    refusals.map(async ([settings, found]) => {
      const started = startProcess({ GRAPEVINE_GATEWAY__RATE_LIMIT__REDIS: JSON.stringify(settings) });
      assert.equal((await started.exit).code, 1);
      assert.match(started.errors(), found);
      assert.doesNotMatch(started.errors(), /secret/);
    }),
  );
});
