import assert from 'node:assert/strict';
import { afterEach, describe, test } from 'node:test';
import { errorHeaders } from '@grapevine/shared/contracts/problem.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { lastingPort } from '../fixtures/lasting-port.ts';
import { timeBreakersBy } from '../fixtures/library-timers.ts';
import { until } from '../fixtures/until.ts';
import { type RecordingUpstream, type RequestHandler, startRecordingUpstream } from './support/recording-upstream.ts';
import { type RunningGateway, startRunningGateway } from './support/running-gateway.ts';

const ok: RequestHandler = (request, response) => void request.resume().once('end', () => response.end('ok'));
const breakOff: RequestHandler = (request) => void request.resume().once('end', () => request.socket.destroy());
const status =
  (code: number): RequestHandler =>
  (request, response) =>
    void request.resume().once('end', () => response.writeHead(code).end());

/** Never opens during a test. */
const breaker = { failureRatio: 1, volume: 10_000 };

interface InstanceState {
  readonly url: string;
  readonly ejected: boolean;
  readonly healthy: boolean;
  readonly inFlight: number;
}
interface State {
  readonly attempts: { readonly retries: number; readonly hedges: number; readonly withheld: number };
  readonly instances: readonly InstanceState[];
}

let gateway: RunningGateway;
const upstreams: RecordingUpstream[] = [];
afterEach(async () => {
  await gateway.stop();
  for (const upstream of upstreams.splice(0)) await upstream.stop();
});

/** A gateway with `count` instances of `web`. */
async function start(count: number, settings: Record<string, unknown> = {}): Promise<void> {
  for (let index = 0; index < count; index++) upstreams.push(await startRecordingUpstream());
  const web = upstreams.map(({ url }) => url);
  gateway = await startRunningGateway({ breaker, upstreams: { web }, ...settings });
}

async function state(): Promise<State> {
  const response = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
  return (
    (response as { upstreams: (State & { name: string })[] }).upstreams.find(({ name }) => name === 'web') ??
    assert.fail()
  );
}

/** Requests of clients. After failures, the gateway also sends health checks. */
const requestsAt = (upstream: RecordingUpstream | undefined) =>
  upstream?.received.filter(({ url }) => url !== '/readyz') ?? [];
const begunAt = (upstream: RecordingUpstream | undefined): number =>
  (upstream?.started() ?? 0) - (upstream?.checks() ?? 0);
const begun = (): number => upstreams.reduce((sum, upstream) => sum + begunAt(upstream), 0);

describe('requests that fail at one instance are retried at another', () => {
  const failures: [name: string, answer: RequestHandler][] = [
    ['breaks off', breakOff],
    ['is not there behind it: 502', status(502)],
    ['is overloaded: 503', status(503)],
    ['waits in vain: 504', status(504)],
  ];
  for (const [name, failure] of failures) {
    test(`one that ${name}`, async () => {
      await start(2);
      upstreams[0]?.respondWith(failure);
      for (let count = 0; count < 12; count++) assert.equal((await gateway.fetch('/web/x')).status, 200);
      assert.ok((upstreams[0]?.started() ?? 0) > 0, 'the bad one was never asked');
      assert.ok(gateway.logs.some((line) => line['attempts'] === 2 && line['status'] === 200));
    });
  }

  test('one that hangs, within the timeout of one attempt', async () => {
    await start(2, { upstreamTimeoutMs: 200 });
    upstreams[0]?.respondWith(() => {});
    for (let count = 0; count < 6; count++) assert.equal((await gateway.fetch('/web/x')).status, 200);
  });

  test('a buffered body is sent once more', async () => {
    await start(2);
    upstreams[0]?.respondWith(breakOff);
    const init = { method: 'PUT', body: 'x'.repeat(50_000) };
    for (let count = 0; count < 8; count++) assert.equal((await gateway.fetch('/web/x', init)).status, 200);
    for (const { body } of upstreams.flatMap(requestsAt)) assert.equal(body.length, 50_000);
  });

  test('one that is down, for every method, because nothing was sent yet', async () => {
    await start(1);
    await gateway.stop();
    const web = [`http://127.0.0.1:${await lastingPort()}`, upstreams[0]?.url ?? ''];
    gateway = await startRunningGateway({ breaker, upstreams: { web } });
    for (let count = 0; count < 10; count++) {
      assert.equal((await gateway.fetch('/web/x', { method: 'POST', body: 'x' })).status, 200);
    }
    assert.equal(upstreams[0]?.started(), 10, 'each was made once');
  });
});

test('the 503 of a full queue is not retried, and neither opens a breaker nor ejects an instance', async () => {
  await start(2, { breaker: { failureRatio: 0.5, volume: 4 } });
  const headers = errorHeaders(new GrapevineError('QUEUE_FULL', 'Full.', { retryAfterSeconds: 1 }));
  for (const upstream of upstreams)
    upstream.respondWith((_request, response) => response.writeHead(503, headers).end());
  for (let count = 0; count < 30; count++) assert.equal((await gateway.fetch('/web/x')).status, 503);
  assert.equal(begun(), 30);
  assert.ok((await state()).instances.every(({ ejected }) => !ejected));
});

test('an instance that sheds load is not suspected, and the other one gets its reads', async () => {
  await start(2, { breaker: { failureRatio: 0.5, volume: 4 }, retry: { budgetRatio: 1 } });
  const headers = errorHeaders(new GrapevineError('OVERLOADED', 'Busy.', { retryAfterSeconds: 1 }));
  upstreams[0]?.respondWith((_request, response) => response.writeHead(503, headers).end());
  for (let count = 0; count < 30; count++) assert.equal((await gateway.fetch('/web/x')).status, 200);
  assert.notEqual(upstreams[0]?.started(), 0);
  const { instances } = await state();
  for (const { window, ejections } of instances) assert.deepEqual([window.failures, ejections], [0, 0]);
  assert.equal(instances[0]?.window.requests, 0, 'a refusal is no success either');
});

describe('requests that are not idempotent are sent once', () => {
  test('a POST that broke off is not retried, one with an Idempotency-Key is', async () => {
    await start(2);
    for (const upstream of upstreams) upstream.respondWith(breakOff);
    const post = { method: 'POST', body: 'x' };
    assert.equal((await gateway.fetch('/web/x', post)).status, 502);
    assert.equal(begun(), 1);
    const withKey = { ...post, headers: { 'idempotency-key': 'k' } };
    assert.equal((await gateway.fetch('/web/x', withKey)).status, 502);
    assert.equal(begun(), 1 + 3);
    const keys = upstreams.flatMap(({ received }) => received).map(({ headers }) => headers['idempotency-key']);
    assert.equal(keys.filter((key) => key === 'k').length, 3);
  });

  test('a streamed body is not retried', async () => {
    await start(2);
    for (const upstream of upstreams) upstream.respondWith(breakOff);
    assert.equal((await gateway.fetch('/web/x', { method: 'PUT', body: 'x'.repeat(100_000) })).status, 502);
    assert.equal(begun(), 1);
  });

  test('client errors and responses that have started are not retried', async () => {
    await start(2);
    for (const upstream of upstreams) upstream.respondWith(status(500));
    assert.equal((await gateway.fetch('/web/x')).status, 500);
    assert.equal(begun(), 1);
    for (const upstream of upstreams) {
      upstream.respondWith((_request, response) => {
        response.write('half');
        setImmediate(() => response.destroy());
      });
    }
    const response = await gateway.fetch('/web/x');
    await assert.rejects(response.text());
    assert.equal(begun(), 2);
  });
});

describe('retries are limited', () => {
  test('by attempts: the client gets the last response', async () => {
    await start(5, { retry: { attempts: 3 } });
    for (const upstream of upstreams) upstream.respondWith(status(503));
    assert.equal((await gateway.fetch('/web/x')).status, 503);
    assert.equal(begun(), 3);
    assert.ok(
      upstreams.every((upstream) => upstream.started() <= 1),
      'no instance was asked twice while others were left',
    );
  });

  test('by a budget: when everything fails, few requests are retried', async () => {
    await start(3, { retry: { budgetRatio: 0.1 }, ejection: { failures: 1_000 } });
    for (const upstream of upstreams) upstream.respondWith(status(503));
    for (let count = 0; count < 100; count++) await gateway.fetch('/web/x');
    const { attempts } = await state();
    // The gateway's clock stands still, so there are only the ten initial retries and a tenth of the requests.
    assert.ok(attempts.retries <= 20, `${attempts.retries} retries`);
    assert.ok(attempts.withheld > 0);
  });

  test('by the deadline, which covers all attempts', async () => {
    await start(3, { deadlineMs: 300, upstreamTimeoutMs: 60_000 });
    for (const upstream of upstreams) upstream.respondWith(() => {});
    assert.equal((await gateway.fetch('/web/x')).status, 504);
  });

  test('to none, if configured', async () => {
    await start(2, { retry: { attempts: 1 } });
    for (const upstream of upstreams) upstream.respondWith(breakOff);
    assert.equal((await gateway.fetch('/web/x')).status, 502);
    assert.equal(begun(), 1);
  });
});

describe('the remaining time', () => {
  test('decreases with each attempt, and clients cannot set it', async () => {
    await start(1, { deadlineMs: 5_000 });
    await gateway.fetch('/web/x', { headers: { 'grapevine-time-left': '99999999' } });
    assert.equal(upstreams[0]?.received.at(-1)?.headers['grapevine-time-left'], '5000');
  });
});

describe('choosing among instances', () => {
  test('a slow one gets few requests, and the others share the rest', async () => {
    await start(3, { deadlineMs: 60_000, upstreamTimeoutMs: 60_000 });
    const allSent = Promise.withResolvers<void>();
    let held = Promise.withResolvers<void>();
    // Without a clock, only the load shows it: the slow instance still has open requests.
    upstreams[0]?.respondWith((_request, response) => {
      held.resolve();
      void allSent.promise.then(() => response.end());
    });
    const responses = [];
    for (let count = 0; count < 240; count++) {
      held = Promise.withResolvers();
      responses.push(gateway.fetch('/web/x'));
      await Promise.race([responses.at(-1), held.promise]);
    }
    allSent.resolve();
    await Promise.all(responses);
    const [slow = 0, ...fast] = upstreams.map((upstream) => upstream.started());
    // Each open request lowers its chance: it gets about 8, instead of 80.
    assert.ok(slow < 20, `${slow} requests`);
    for (const count of fast) assert.ok(count > slow, `${count} against ${slow}`);
  });

  test('one that fails repeatedly is ejected, and the others get its share', async (t) => {
    await start(3, { ejection: { failures: 2 }, retry: { attempts: 1 } });
    timeBreakersBy(gateway.clock, t);
    upstreams[0]?.respondWith(status(500));
    await until('it has failed twice', async () => (await gateway.fetch('/web/x')) && begunAt(upstreams[0]) > 1);
    for (let count = 0; count < 60; count++) await gateway.fetch('/web/x');
    assert.equal(begunAt(upstreams[0]), 2);
    assert.deepEqual(
      (await state()).instances.map(({ ejected }) => ejected),
      [true, false, false],
    );
    gateway.clock.advance(10_000);
    upstreams[0]?.respondWith(ok);
    await until('it is asked again', async () => {
      await gateway.fetch('/web/x');
      return begunAt(upstreams[0]) > 2;
    });
  });

  for (const [name, settings] of [
    ['ejected', { ejection: { failures: 5 } }],
    ['resting behind its breaker', { breaker: { failureRatio: 0.5, volume: 2, resetMs: 600_000 } }],
  ] as const) {
    test(`an instance that is ${name} is tried before the client gets an error`, async () => {
      await start(2, settings);
      const [restarted, next] = upstreams;
      restarted?.respondWith(status(500));
      for (let count = 0; count < 60; count++) await gateway.fetch('/web/x');
      const begun = begunAt(restarted);
      assert.ok(begun < 15, `it is not left out: ${begun}`);
      restarted?.respondWith(ok);
      await next?.stop();
      for (let count = 0; count < 5; count++) {
        assert.equal((await gateway.fetch('/web/x', { method: 'POST', body: 'x' })).status, 200);
      }
      assert.equal(begunAt(restarted), begun + 5);
    });
  }

  test('when all fail, none is ejected', async () => {
    await start(2, { ejection: { failures: 1 }, retry: { attempts: 1 } });
    for (const upstream of upstreams) upstream.respondWith(status(500));
    for (let count = 0; count < 10; count++) assert.equal((await gateway.fetch('/web/x')).status, 500);
    assert.equal(begun(), 10);
  });
});

describe('health checks', () => {
  test('an instance that reports a failure gets no requests until it has recovered', async () => {
    await start(2, { healthCheck: { intervalMs: 100, path: '/readyz' } });
    let well = false;
    const requests: string[] = [];
    upstreams[0]?.respondWith((request, response) => {
      if (request.url !== '/readyz') requests.push(request.url ?? '');
      response.writeHead(request.url === '/readyz' && !well ? 503 : 200).end();
    });
    await until('it counts as ill', async () => (await state()).instances[0]?.healthy === false, 30_000);
    requests.length = 0;
    for (let count = 0; count < 30; count++) assert.equal((await gateway.fetch('/web/x')).status, 200);
    assert.deepEqual(requests, []);
    well = true;
    await until('it counts as well', async () => (await state()).instances[0]?.healthy === true, 30_000);
    await until('it is asked again', async () => {
      await gateway.fetch('/web/x');
      return requests.length > 0;
    });
  });
});

describe('hedging', () => {
  const route = { name: 'web', path: '/web/**', upstream: 'web', scopes: 'public' };

  test('on routes with hedging, a second instance gets the request when the first is slow, and the slower attempt is cancelled', async () => {
    await start(2, { routes: [{ ...route, hedgeAfterMs: 20 }] });
    upstreams[0]?.respondWith(() => {});
    // The order of the two is random.
    await until('the one that hangs was first', async () => {
      assert.equal((await gateway.fetch('/web/x')).status, 200);
      return (await state()).attempts.hedges > 0;
    });
    await until('nothing is left open', async () => (await state()).instances.every(({ inFlight }) => inFlight === 0));
  });

  test('not for requests that are not idempotent', async () => {
    await start(2, { routes: [{ ...route, hedgeAfterMs: 1 }] });
    for (const upstream of upstreams) {
      upstream.respondWith((_request, response) => void setTimeout(() => response.end(), 50));
    }
    assert.equal((await gateway.fetch('/web/x', { method: 'POST', body: 'x' })).status, 200);
    assert.equal(begun(), 1);
  });
});
