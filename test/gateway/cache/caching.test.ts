import assert from 'node:assert/strict';
import { request as httpRequest, type ServerResponse } from 'node:http';
import { after, before, beforeEach, describe, test } from 'node:test';
import { memoryPoints } from '@grapevine/gateway/limit/point-store.ts';
import { until } from '../../fixtures/until.ts';
import { ask, type FullResponse } from '../support/ask.ts';
import { sendRaw } from '../support/raw-connection.ts';
import type { RequestHandler } from '../support/recording-upstream.ts';
import { type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

/** Generous, for busy machines. */
const patientMs = 30_000;
const rate = { perSecond: 10_000_000, burst: 10_000_000 };
const cached = { upstream: 'web', cache: true };
const routes = [
  { ...cached, name: 'open', path: '/open/**', scopes: 'public' },
  { ...cached, name: 'closed', path: '/closed/**', scopes: { read: 'messages:read', write: 'messages:write' } },
];

let gateway: RunningGateway;
/** Responses that the upstream has not sent yet. */
let held: ServerResponse[];
before(async () => {
  const bounds = { maxBytes: 1024 * 1024, maxEntries: 50, maxEntryBytes: 200 * 1024, joinMs: 30_000 };
  const settings = { routes, cache: bounds, rateLimit: { principal: rate, address: rate } };
  gateway = await startRunningGateway(settings);
});
beforeEach(() => {
  held = [];
});
after(() => gateway.stop());

const hold: RequestHandler = (request, response) => {
  request.resume();
  held.push(response);
};
const release = (headers: Record<string, string>, body: string): void => {
  for (const response of held.splice(0)) {
    response.writeHead(200, { ...headers, 'content-length': String(body.length) }).end(body);
  }
};
const response =
  (headers: Record<string, string>, body: string): RequestHandler =>
  (request, response) => {
    request.resume().once('end', () => response.writeHead(200, headers).end(body));
  };
const as = async (subject: string): Promise<Record<string, string>> => ({
  authorization: `Bearer ${await gateway.token({ subject })}`,
});
const waitForHeld = (count: number): Promise<boolean> =>
  until(`${count} are held`, () => held.length === count, patientMs);
const requests = async (): Promise<Record<string, number>> =>
  ((await (await fetch(`${gateway.adminUrl}/cache`)).json()) as { requests: Record<string, number> }).requests;
/**
 * The requests that the gateway has admitted. The metric of open requests also counts requests that wait for CPU time,
 * and have not reached the cache.
 */
const inFlight = async ({ adminUrl }): Promise<number> =>
  (await (await fetch(`${adminUrl}/limits`)).json()).load.inFlight;
const waitInFlight = (count: number, at = gateway): Promise<boolean> =>
  until(`${count} are in flight`, async () => (await inFlight(at)) === count, patientMs);
/**
 * A request whose client can disconnect. A reset is noticed immediately; a client that closes its side may still wait
 * for the response.
 */
const leaving = (path: string): { leave(): void } => {
  const outgoing = httpRequest(gateway.url + path).on('error', () => {});
  outgoing.end();
  return { leave: () => outgoing.socket.resetAndDestroy() };
};

test('a cached response is sent although bytes that are not HTTP follow its request', async () => {
  gateway.web.respondWith(response({ 'cache-control': 'max-age=60' }, 'stored'));
  const { host, port } = new URL(gateway.url);
  await ask(`${gateway.url}/open/before-garbage`);
  const bytes = `GET /open/before-garbage HTTP/1.1\r\nHost: ${host}\r\n\r\n\0\0`;
  // Now and then the rate limit waits for its store, and the error comes first.
  await until(async () => /^HTTP\/1\.1 200 .*stored$/s.test((await sendRaw(Number(port), bytes)).text));
});

describe('identical reads', () => {
  test('a hundred at once become one request, and all get the response', async () => {
    gateway.web.respondWith(hold);
    const begun = gateway.web.started();
    const all = Array.from({ length: 100 }, () => ask(`${gateway.url}/open/hundred`));
    await waitInFlight(100);
    await waitForHeld(1);
    release({ 'cache-control': 'max-age=60' }, 'one');
    const told = await Promise.all(all);
    assert.ok(told.every(({ status, body }) => status === 200 && body === 'one'));
    assert.equal(gateway.web.started() - begun, 1);
    const collapsed = told.filter(({ headers }) => headers['cache-status'] === 'grapevine; fwd=uri-miss; collapsed');
    assert.equal(collapsed.length, 99);
  });

  test('callers share only public responses', async () => {
    const [alice, bob] = [await as('alice'), await as('bob')];
    for (const [path, policy, expected] of [
      ['/closed/shared', 'public, max-age=60', 1],
      ['/closed/own', 'private, max-age=60', 2],
      ['/closed/unsaid', 'max-age=60', 2],
    ] as const) {
      gateway.web.respondWith(hold);
      const begun = gateway.web.started();
      const first = ask(gateway.url + path, { headers: alice });
      await waitForHeld(1);
      const second = ask(gateway.url + path, { headers: bob });
      await waitInFlight(2);
      gateway.web.respondWith(response({ 'cache-control': policy }, 'for bob'));
      release({ 'cache-control': policy }, 'for alice');
      assert.equal((await first).body, 'for alice', path);
      assert.equal((await second).body, expected === 1 ? 'for alice' : 'for bob', path);
      assert.equal(gateway.web.started() - begun, expected, path);
    }
  });

  test('callers share responses only if they may read the same topics', async () => {
    gateway.web.respondWith(response({ 'cache-control': 'public, max-age=60' }, 'page'));
    const verdict = async (subject: string, ...scopes: string[]): Promise<unknown> => {
      const authorization = `Bearer ${await gateway.token({ subject, scope: scopes.join(' ') })}`;
      const { headers } = await ask(`${gateway.url}/closed/topics`, { headers: { authorization } });
      return String(headers['cache-status']).split(';')[1]?.trim();
    };
    assert.equal(await verdict('alice', 'messages:read'), 'fwd=uri-miss');
    assert.equal(await verdict('bob', 'messages:read', 'messages:write'), 'hit');
    assert.equal(await verdict('carol', 'messages:read:a/*', 'messages:read:b'), 'fwd=uri-miss');
    assert.equal(await verdict('dave', 'messages:read:b', 'messages:read:a/*'), 'hit');
    assert.equal(await verdict('erin', 'messages:read:b'), 'fwd=uri-miss');
  });

  test('a response that must be revalidated is shared only with requests that arrived before it was requested', async () => {
    const path = `${gateway.url}/open/checked`;
    const policy = { 'cache-control': 'max-age=0', etag: '"1"' };
    gateway.web.respondWith(hold);
    const first = ask(path);
    await waitForHeld(1);
    const [leader, before] = [held.splice(0), gateway.web.started()];
    const others = Array.from({ length: 10 }, () => ask(path));
    await waitInFlight(11);
    held = leader;
    release(policy, 'old');
    assert.equal((await first).body, 'old');
    // One of the ten sends a request for all: the response to an earlier one may be older than their own writes.
    await waitForHeld(1);
    release({ ...policy, etag: '"2"' }, 'new');
    assert.deepEqual(new Set((await Promise.all(others)).map(({ body }) => body)), new Set(['new']));
    assert.equal(gateway.web.started() - before, 1);
  });

  test('a failure is not shared: the waiting requests are sent by themselves', async () => {
    const path = `${gateway.url}/open/failed`;
    gateway.web.respondWith(hold);
    const first = ask(path);
    await waitForHeld(1);
    const others = Array.from({ length: 5 }, () => ask(path));
    await waitInFlight(6);
    gateway.web.respondWith(response({ 'cache-control': 'max-age=60' }, 'well'));
    held.splice(0)[0]?.writeHead(500).end('broken');
    assert.equal((await first).status, 500);
    assert.ok((await Promise.all(others)).every(({ status, body }) => status === 200 && body === 'well'));
  });

  test('a response with Vary is shared only with requests that match', async () => {
    const path = `${gateway.url}/open/varied`;
    const policy = { 'cache-control': 'max-age=60', vary: 'accept-language' };
    gateway.web.respondWith(hold);
    const german = ask(path, { headers: { 'accept-language': 'de' } });
    await waitForHeld(1);
    const english = ask(path, { headers: { 'accept-language': 'en' } });
    const german2 = ask(path, { headers: { 'accept-language': 'de' } });
    await waitInFlight(3);
    gateway.web.respondWith(response(policy, 'hello'));
    release(policy, 'hallo');
    assert.deepEqual([(await german).body, (await german2).body, (await english).body], ['hallo', 'hallo', 'hello']);
  });

  test('a client that disconnects does not affect the waiting ones', async () => {
    const path = '/open/left';
    gateway.web.respondWith(hold);
    const begun = gateway.web.started();
    const leader = leaving(path);
    await waitForHeld(1);
    const others = [ask(gateway.url + path), ask(gateway.url + path)];
    await waitInFlight(3);
    leader.leave();
    await waitInFlight(2);
    release({ 'cache-control': 'max-age=60' }, 'still here');
    assert.ok((await Promise.all(others)).every(({ body }) => body === 'still here'));
    assert.equal(gateway.web.started() - begun, 1);
  });

  test('nor does one that disconnects during a streamed body', async () => {
    const path = '/open/left-inside';
    gateway.web.respondWith(hold);
    const leader = httpRequest(gateway.url + path).on('error', () => {});
    leader.end();
    await waitForHeld(1);
    const [response] = held;
    response?.writeHead(200, { 'cache-control': 'max-age=60' });
    response?.write('begun, ');
    await new Promise<void>((resolve) => {
      leader.once('response', (got) => got.once('data', () => resolve()));
    });
    const other = ask(gateway.url + path);
    await waitInFlight(2);
    leader.socket.resetAndDestroy();
    await waitInFlight(1);
    response?.end('ended');
    assert.equal((await other).body, 'begun, ended');
  });

  test('when all have disconnected, the upstream request is cancelled', async () => {
    gateway.web.respondWith(hold);
    const aborted = gateway.web.aborted();
    const first = leaving('/open/deserted');
    await waitForHeld(1);
    const second = leaving('/open/deserted');
    await waitInFlight(2);
    first.leave();
    second.leave();
    await until('the upstream sees it', () => gateway.web.aborted() > aborted, patientMs);
    gateway.web.respondWith(response({}, 'second'));
    assert.equal((await ask(`${gateway.url}/open/deserted`)).body, 'second');
  });

  test('a response requested before a write is neither stored nor shared afterwards', async () => {
    const path = `${gateway.url}/open/overtaken`;
    gateway.web.respondWith(hold);
    const read = ask(path);
    await waitForHeld(1);
    const [old] = held.splice(0);
    gateway.web.respondWith(response({}, 'written'));
    assert.equal((await ask(path, { method: 'POST', body: 'x' })).body, 'written');
    gateway.web.respondWith(response({ 'cache-control': 'max-age=60' }, 'after the write'));
    assert.equal((await ask(path)).body, 'after the write');
    old?.writeHead(200, { 'cache-control': 'max-age=60' }).end('before the write');
    assert.equal((await read).body, 'before the write');
    assert.equal((await ask(path)).body, 'after the write');
  });
});

describe('stale responses', () => {
  test('a refresh ends with a 304 that has the length of a long response', async () => {
    const path = `${gateway.url}/open/confirmed`;
    const policy = { 'cache-control': 'max-age=10, stale-while-revalidate=60', etag: '"1"' };
    const headers = () => ({ ...policy, date: new Date(gateway.clock.wallMs()).toUTCString() });
    gateway.web.respondWith(response(headers(), 'x'.repeat(100_000)));
    await ask(path);
    gateway.clock.advance(11_000);
    gateway.web.respondWith((_request, sent) => sent.writeHead(304, { ...headers(), 'content-length': 100_000 }).end());
    await until('it is fresh again', async () => Number((await ask(path)).headers.age) < 10, patientMs);
    const { upstreams } = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
    assert.equal(upstreams.find(({ name }) => name === 'web').instances[0].inFlight, 0);
  });

  test('a refresh is cancelled when its body has become too long to store', async () => {
    const path = `${gateway.url}/open/endless`;
    const policy = { 'cache-control': 'max-age=1, stale-while-revalidate=60' };
    gateway.web.respondWith(response(policy, 'one'));
    await ask(path);
    gateway.clock.advance(2_000);
    gateway.web.respondWith(hold);
    await ask(path);
    await waitForHeld(1);
    const [endless = assert.fail()] = held;
    endless.writeHead(200, policy);
    const isCancelled = (): boolean => {
      endless.write('x'.repeat(100 * 1024));
      return endless.closed;
    };
    await until('the upstream sees it', isCancelled, patientMs);
  });

  for (const [name, request] of [
    ['HEAD', { method: 'HEAD' }],
    ['no-store', { headers: { 'cache-control': 'no-store' } }],
  ] as const) {
    test(`are not replaced by the response to a request with ${name}`, async () => {
      const path = `${gateway.url}/open/refreshed-by-${name}`;
      const policy = { 'cache-control': 'max-age=10, stale-while-revalidate=60' };
      gateway.web.respondWith(response(policy, 'one'));
      await ask(path);
      gateway.clock.advance(11_000);
      gateway.web.respondWith((received, sent) => {
        response(policy, received.headers['cache-control'] ?? 'two')(received, sent);
      });
      assert.equal((await ask(path, request)).status, 200);
      let body = '';
      const isReplaced = async (): Promise<boolean> => {
        ({ body } = await ask(path));
        return body !== 'one';
      };
      await until('it is replaced', isReplaced, patientMs);
      assert.equal(body, 'two');
    });
  }

  test('are sent immediately while one request fetches a new one', async () => {
    const path = `${gateway.url}/open/while`;
    const policy = { 'cache-control': 'max-age=1, stale-while-revalidate=60' };
    gateway.web.respondWith(response(policy, 'one'));
    await ask(path);
    gateway.clock.advance(2_000);
    gateway.web.respondWith(hold);
    const begun = gateway.web.started();
    const told: FullResponse[] = [];
    for (let count = 0; count < 5; count++) told.push(await ask(path));
    assert.ok(
      told.every(({ body, headers }) => body === 'one' && headers['cache-status'] === 'grapevine; hit; ttl=-1'),
    );
    await waitForHeld(1);
    assert.equal(gateway.web.started() - begun, 1);
    release(policy, 'two');
    await until('the new one is there', async () => (await ask(path)).body === 'two', patientMs);
  });
});

describe('limits', () => {
  test('the request headers that select a response count as its bytes', async () => {
    await fetch(`${gateway.adminUrl}/cache/purge?all=true`, { method: 'POST' });
    gateway.web.respondWith(response({ 'cache-control': 'max-age=60', vary: 'x-long' }, 'x'));
    await ask(`${gateway.url}/open/selected`, { headers: { 'x-long': 'x'.repeat(10_000) } });
    const { bytes } = (await (await fetch(`${gateway.adminUrl}/cache`)).json()) as { bytes: number };
    assert.ok(bytes > 10_000, `${bytes} bytes`);
  });

  test('bodies that are too long are not stored, with a length and without', async () => {
    const body = 'x'.repeat(200 * 1024 + 1);
    for (const [path, length] of [
      ['/open/long', { 'content-length': String(body.length) }],
      ['/open/long-chunked', {}],
    ] as const) {
      gateway.web.respondWith(response({ 'cache-control': 'max-age=60', ...length } as Record<string, string>, body));
      const begun = gateway.web.started();
      for (const _ of [1, 2]) assert.ok((await ask(gateway.url + path)).body === body, 'the body differs');
      assert.equal(gateway.web.started() - begun, 2, path);
    }
  });

  for (const size of [0, 1, 16 * 1024 + 1, 64 * 1024, 64 * 1024 + 1, 200 * 1024]) {
    test(`a body of ${size} bytes is stored unchanged, with a length and without`, async () => {
      const body = Array.from({ length: size }, (_, index) => String(index % 10)).join('');
      for (const length of [{ 'content-length': String(size) }, {}]) {
        const path = `${gateway.url}/open/size-${size}-${Object.keys(length).length}`;
        gateway.web.respondWith(response({ 'cache-control': 'max-age=60', ...length } as Record<string, string>, body));
        await ask(path);
        const again = await ask(path);
        assert.match(String(again.headers['cache-status']), /hit/);
        assert.ok(again.body === body, 'the body differs');
        assert.equal(again.headers['content-length'], String(size));
      }
    });
  }

  test('entries and bytes are limited; the least recently used response is removed first', async () => {
    gateway.web.respondWith(response({ 'cache-control': 'max-age=60' }, 'x'));
    const used = `${gateway.url}/open/used`;
    for (let count = 0; count < 200; count++) {
      await ask(used);
      await ask(`${gateway.url}/open/entry-${count}`);
    }
    const begun = gateway.web.started();
    await ask(used);
    await ask(`${gateway.url}/open/entry-199`);
    assert.equal(gateway.web.started(), begun);
    await ask(`${gateway.url}/open/entry-0`);
    assert.equal(gateway.web.started(), begun + 1);
    gateway.web.respondWith(response({ 'cache-control': 'max-age=60' }, 'x'.repeat(150_000)));
    for (let count = 0; count < 20; count++) await ask(`${gateway.url}/open/large-${count}`);
    const { entries, bytes, evictions } = (await (await fetch(`${gateway.adminUrl}/cache`)).json()) as {
      entries: number;
      bytes: number;
      evictions: number;
    };
    assert.ok(entries <= 50 && entries > 0, `${entries} entries`);
    assert.ok(bytes <= 1024 * 1024 && bytes > 500_000, `${bytes} bytes`);
    assert.ok(evictions > 150, `${evictions} evictions`);
  });
});

describe('operators', () => {
  const purge = async (query: string): Promise<number> => {
    const response = await fetch(`${gateway.adminUrl}/cache/purge?${query}`, { method: 'POST' });
    return ((await response.json()) as { purged: number }).purged;
  };

  test('purge by URL, by prefix and completely', async () => {
    gateway.web.respondWith(response({ 'cache-control': 'max-age=60' }, 'x'));
    await purge('all=true');
    const fill = async (): Promise<void> => {
      for (const path of ['/open/p/a', '/open/p/a?q', '/open/p/b', '/open/q']) await ask(gateway.url + path);
    };
    await fill();
    assert.equal(await purge('url=/open/p/a'), 1);
    assert.equal(await purge(`url=${encodeURIComponent(`${gateway.url}/open/p/b`)}`), 1);
    assert.equal(await purge('prefix=http://elsewhere.example/'), 0);
    await fill();
    assert.equal(await purge('prefix=/open/p/'), 3);
    assert.equal(await purge('all=true'), 1);
  });

  test("see the cache's work in logs and metrics", async () => {
    gateway.web.respondWith(response({ 'cache-control': 'max-age=60' }, 'x'));
    const before = await requests();
    await ask(`${gateway.url}/open/counted`, { headers: { 'x-request-id': 'logged-miss' } });
    await ask(`${gateway.url}/open/counted`, { headers: { 'x-request-id': 'logged-hit' } });
    const line = (id: string): Readonly<Record<string, unknown>> | undefined =>
      gateway.logs.find((one) => one['requestId'] === `logged-${id}`);
    await until('both are logged', () => line('miss') !== undefined && line('hit') !== undefined, patientMs);
    assert.deepEqual([line('miss')?.['cache'], line('miss')?.['attempts']], ['miss', 1]);
    assert.equal(typeof line('miss')?.['upstreamMs'], 'number');
    assert.deepEqual(
      [line('hit')?.['cache'], line('hit')?.['attempts'], line('hit')?.['upstreamMs']],
      ['hit', 0, undefined],
    );
    const { hit, miss } = await requests();
    assert.deepEqual([hit, miss], [(before['hit'] ?? 0) + 1, (before['miss'] ?? 0) + 1]);
    const text = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
    assert.match(text, new RegExp(`^grapevine_gateway_cache_requests_total\\{verdict="hit"\\} ${hit}$`, 'm'));
    assert.match(text, /^grapevine_gateway_cache_entries \d+$/m);
  });
});

test('waiting for another request is limited', async () => {
  const gateway = await startRunningGateway({ routes, cache: { joinMs: 20 } });
  const held: ServerResponse[] = [];
  gateway.web.respondWith((request, response) => {
    request.resume();
    held.push(response);
  });
  const first = ask(`${gateway.url}/open/slow`);
  await until('it is held', () => held.length === 1, patientMs);
  gateway.web.respondWith((_request, response) => void response.end('quick'));
  assert.equal((await ask(`${gateway.url}/open/slow`)).body, 'quick');
  await ask(`${gateway.url}/open/slow`, { method: 'POST', body: 'x' });
  held[0]?.writeHead(200, { 'cache-control': 'max-age=60' }).end('slow');
  assert.equal((await first).body, 'slow');
  assert.equal((await ask(`${gateway.url}/open/slow`)).body, 'quick', 'a write also outdates a late response');
  await gateway.stop();
});

test('while the breaker is open, only responses with stale-if-error are sent', async () => {
  const settings = { routes, breaker: { volume: 5, resetMs: 600_000 }, retry: { attempts: 1 } };
  const gateway = await startRunningGateway(settings);
  const policy = { 'cache-control': 'max-age=1, stale-if-error=600' };
  gateway.web.respondWith((_request, response) => void response.writeHead(200, policy).end('before'));
  await ask(`${gateway.url}/open/kept`);
  gateway.clock.advance(2_000);
  gateway.web.respondWith((request, response) => {
    request.resume();
    response.socket?.destroy();
  });
  await until(
    'the breaker opens',
    async () => {
      const { status } = await ask(`${gateway.url}/open/never-kept`);
      const text = await (await fetch(`${gateway.adminUrl}/upstreams`)).text();
      return status >= 500 && text.includes('"breaker":"open"');
    },
    patientMs,
  );
  const begun = gateway.web.started();
  const told = await ask(`${gateway.url}/open/kept`);
  assert.deepEqual([told.status, told.body, told.headers['age']], [200, 'before', '2']);
  assert.equal((await ask(`${gateway.url}/open/never-kept`)).status, 503);
  assert.equal(gateway.web.started(), begun);
  await gateway.stop();
});

test('a cached response has the id of its own request, although the upstream has echoed the first', async () => {
  gateway.web.respondWith(response({ 'cache-control': 'max-age=60', 'x-request-id': 'first-request' }, 'x'));
  for (const id of ['first-request', 'second-request']) {
    const { headers } = await ask(`${gateway.url}/open/echoed-id`, { headers: { 'x-request-id': id } });
    assert.equal(headers['x-request-id'], id);
  }
});

test('a client that disconnects while its cost is charged does not hold up the waiting ones', async (t) => {
  let charging: (() => void)[] | undefined;
  const open = (...rate) => {
    const store = memoryPoints.open(...rate);
    const take = async (...wanted) => {
      if (charging !== undefined) await new Promise((resolve) => charging.push(resolve));
      return store.take(...wanted);
    };
    return { take };
  };
  const settings = { routes, cache: { joinMs: 30_000 } };
  const gateway = await startRunningGateway(settings, undefined, undefined, { ...memoryPoints, open });
  t.after(() => gateway.stop());
  gateway.web.respondWith(hold);
  const [url, headers] = [`${gateway.url}/closed/costly`, { authorization: `Bearer ${await gateway.token()}` }];
  const leader = httpRequest(url, { headers }).on('error', () => {});
  leader.end();
  await waitForHeld(1);
  const other = ask(url, { headers });
  await waitInFlight(2, gateway);
  charging = [];
  held[0].writeHead(200, { 'cache-control': 'public, max-age=60', 'grapevine-cost': '999999' }).flushHeaders();
  await until('the cost is charged', () => charging.length > 0, patientMs);
  leader.socket.resetAndDestroy();
  await until('it has left', () => gateway.logs.some(({ status }) => status === 499), patientMs);
  for (const resume of charging) resume();
  charging = undefined;
  gateway.web.respondWith(response({}, 'its own'));
  held[0].end('x'.repeat(300_000));
  assert.equal((await other).body.length, 300_000);
});
