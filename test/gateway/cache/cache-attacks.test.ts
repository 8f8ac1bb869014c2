/**
 * Cache poisoning (one caller's request changes the responses of others) and cache deception (one caller gets another's
 * response).
 */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { ask, type FullResponse } from '../support/ask.ts';
import { sendRaw, statuses } from '../support/raw-connection.ts';
import { type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const rate = { perSecond: 10_000_000, burst: 10_000_000 };
const cached = { upstream: 'web', cache: true };
const routes = [
  { ...cached, name: 'open', path: '/open/**', scopes: 'public' },
  { ...cached, name: 'closed', path: '/closed/**', scopes: { read: 'messages:read', write: 'messages:write' } },
];

let gateway: RunningGateway;
let policy: Record<string, string>;
/** Part of each test's paths, so that tests do not share cached responses. */
let own = 0;
before(async () => {
  gateway = await startRunningGateway({ routes, rateLimit: { principal: rate, address: rate } });
});
beforeEach(() => {
  own++;
  policy = { 'cache-control': 'max-age=60' };
  // The worst possible upstream: it returns everything that it receives and makes it cacheable.
  gateway.web.respondWith((request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.once('end', () => {
      const { method, url, rawHeaders } = request;
      const seen = JSON.stringify([method, url, rawHeaders, Buffer.concat(chunks).toString()]);
      response.writeHead(200, policy).end(seen);
    });
  });
});
after(() => gateway.stop());

const open = (rest = ''): string => `${gateway.url}/open/${own}${rest}`;
const bearer = async (subject: string, scope?: string): Promise<Record<string, string>> => ({
  authorization: `Bearer ${await gateway.token(scope === undefined ? { subject } : { subject, scope })}`,
});
const isHit = ({ headers }: FullResponse): boolean => String(headers['cache-status']).startsWith('grapevine; hit');

describe('poisoning by headers that are not part of the cache key', () => {
  const forged: Readonly<Record<string, string>> = {
    'X-Forwarded-Host': 'evil.example',
    'X-Forwarded-Scheme': 'evil',
    'X-Forwarded-Proto': 'evil',
    'X-Forwarded-Port': '666evil',
    'X-Forwarded-Prefix': '/evil',
    'X-Forwarded-Server': 'evil.example',
    'X-Forwarded-For': '6.6.6.6, evil',
    'X-Host': 'evil.example',
    'X-Original-Host': 'evil.example',
    'X-Original-URL': '/evil',
    'X-Rewrite-URL': '/evil',
    'X-HTTP-Method-Override': 'EVIL',
    'X-HTTP-Method': 'EVIL',
    'X-Method-Override': 'EVIL',
    'X-Real-IP': 'evil',
    Forwarded: 'host=evil.example',
    Via: '1.1 evil',
    'X-Request-Id': 'evil',
    X_Forwarded_Host: 'evil.example',
    'Proxy-Connection': 'evil',
    TE: 'evil',
  };
  for (const [name, value] of Object.entries(forged)) {
    test(`${name} does not affect the responses of others`, async () => {
      await ask(open(), { headers: { [name]: value } });
      const victim = await ask(open());
      // Every request has its own request id, so a stored response must not repeat the old one.
      if (name === 'X-Request-Id') assert.notEqual(victim.headers['x-request-id'], value);
      else assert.doesNotMatch(victim.body, /evil/i);
    });
  }

  test('a header in Vary affects only requests with the same value', async () => {
    policy = { ...policy, vary: 'x-theme' };
    await ask(open(), { headers: { 'x-theme': 'evil' } });
    assert.doesNotMatch((await ask(open(), { headers: { 'x-theme': 'dark' } })).body, /evil/);
    assert.doesNotMatch((await ask(open())).body, /evil/);
  });

  test("headers that the gateway sets select responses by the gateway's value, not by the client's", async () => {
    policy = { ...policy, vary: 'x-forwarded-host, x-forwarded-proto, grapevine-identity' };
    const forgery = { 'X-Forwarded-Host': 'evil', 'X-Forwarded-Proto': 'https', 'Grapevine-Identity': 'evil' };
    await ask(open(), { headers: forgery });
    const victim = await ask(open());
    assert.ok(isHit(victim), 'both were asked alike');
    assert.doesNotMatch(victim.body, /evil/);
  });

  for (const [name, headers, body] of [
    ['with a length', 'Content-Length: 4', 'evil'],
    ['in chunks', 'Transfer-Encoding: chunked', '4\r\nevil\r\n0\r\n\r\n'],
  ] as const) {
    test(`a GET with a body ${name} is neither stored nor served from the cache`, async () => {
      const fat = `GET /open/${own} HTTP/1.1\r\nHost: 127.0.0.1:${gateway.port}\r\nConnection: close\r\n${headers}\r\n\r\n${body}`;
      assert.match((await sendRaw(gateway.port, fat)).text, /evil/);
      const victim = await ask(open());
      assert.doesNotMatch(victim.body, /evil/);
      assert.match((await sendRaw(gateway.port, fat)).text, /evil/);
      assert.equal((await ask(open())).body, victim.body);
    });
  }

  test('repeated, reordered, encoded and empty parameters each have their own cache entry', async () => {
    const queries = [
      '',
      '?',
      '?a=1',
      '?a=2',
      '?a=1&a=2',
      '?a=2&a=1',
      '?%61=1',
      '?a=1&',
      '?a=1&utm=evil',
      '?A=1',
      '?a=1;a=2',
    ];
    for (const query of queries) {
      // Node's client would omit an empty query.
      const text = `GET /open/${own}${query} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`;
      assert.match((await sendRaw(gateway.port, text)).text, /fwd=uri-miss/, query);
      assert.match((await sendRaw(gateway.port, text)).text, /grapevine; hit/, query);
    }
  });
});

describe('poisoning by the host', () => {
  const get = (target: string, host: string): string => `GET ${target} HTTP/1.1\r\n${host}Connection: close\r\n\r\n`;

  test('another Host is another cache entry', async () => {
    await sendRaw(gateway.port, get(`/open/${own}`, 'Host: evil.example\r\n'));
    const { text } = await sendRaw(gateway.port, get(`/open/${own}`, 'Host: good.example\r\n'));
    assert.doesNotMatch(text, /evil/);
  });

  for (const [name, target, host] of [
    ['an absolute target', 'http://evil.example/open/x', 'Host: good.example\r\n'],
    ['two Hosts', '/open/x', 'Host: good.example\r\nHost: evil.example\r\n'],
    ['a Host with a path', '/open/x', 'Host: good.example/evil\r\n'],
    ['a Host with user information', '/open/x', 'Host: good.example@evil.example\r\n'],
    ['a Host with white space', '/open/x', 'Host: good.example evil.example\r\n'],
    ['no Host', '/open/x', ''],
  ] as const) {
    test(`${name} is rejected, and the error is not cached`, async () => {
      assert.deepEqual(statuses((await sendRaw(gateway.port, get(target, host))).text), [400]);
      const { text } = await sendRaw(gateway.port, get(`/open/${own}`, 'Host: good.example\r\n'));
      assert.deepEqual(statuses(text), [200]);
    });
  }

  test('HTTP/1.0 without a host is not cached', async () => {
    const before = gateway.web.started();
    for (const _ of [1, 2]) await sendRaw(gateway.port, `GET /open/${own} HTTP/1.0\r\n\r\n`);
    assert.equal(gateway.web.started() - before, 2);
  });
});

describe('blocking a page for all callers', () => {
  test('by a header that is too large or invalid', async () => {
    const tooLarge = `GET /open/${own} HTTP/1.1\r\nHost: a\r\nX-Big: ${'x'.repeat(64 * 1024)}\r\n\r\n`;
    assert.deepEqual(statuses((await sendRaw(gateway.port, tooLarge)).text), [431]);
    const broken = `GET /open/${own} HTTP/1.1\r\nHost: a\r\nX-Meta: a\u0001b\r\n\r\n`;
    assert.deepEqual(statuses((await sendRaw(gateway.port, broken)).text), [400]);
    const { text } = await sendRaw(gateway.port, `GET /open/${own} HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n`);
    assert.deepEqual(statuses(text), [200]);
  });

  test('by an error that the upstream marks as cacheable', async () => {
    gateway.web.respondWith((request, response) => {
      response.writeHead(request.headers['x-broken'] === undefined ? 200 : 400, policy).end('told');
    });
    assert.equal((await ask(open(), { headers: { 'x-broken': '1' } })).status, 400);
    assert.equal((await ask(open())).status, 200);
  });

  test('by HEAD, by a range, or by a condition that the origin would answer without a body', async () => {
    for (const [index, question] of [
      { method: 'HEAD' },
      { headers: { range: 'bytes=0-0' } },
      { headers: { 'if-none-match': '*' } },
      { headers: { 'if-modified-since': new Date(gateway.clock.wallMs()).toUTCString() } },
      { headers: { 'if-match': '"none"' } },
    ].entries()) {
      gateway.web.respondWith((request, response) => {
        const { range, 'if-none-match': tags, 'if-modified-since': since, 'if-match': match } = request.headers;
        if (range !== undefined) response.writeHead(206, { ...policy, 'content-range': 'bytes 0-0/5' }).end('w');
        else if (tags !== undefined || since !== undefined) response.writeHead(304, policy).end();
        else if (match !== undefined) response.writeHead(412, policy).end();
        else response.writeHead(200, { ...policy, 'content-length': '5' }).end('whole');
      });
      await ask(open(`/${index}`), question);
      assert.deepEqual([(await ask(open(`/${index}`))).status, (await ask(open(`/${index}`))).body], [200, 'whole']);
    }
  });

  test('by requesting a purge', async () => {
    await ask(open());
    const purge = `PURGE /open/${own} HTTP/1.1\r\nHost: 127.0.0.1:${gateway.port}\r\nConnection: close\r\n\r\n`;
    assert.deepEqual(statuses((await sendRaw(gateway.port, purge)).text), [405]);
    await ask(`${gateway.url}/cache/purge?all=true`, { method: 'POST' });
    assert.ok(isHit(await ask(open())));
  });

  test('by any number of responses that vary by a header: the number of others is limited', async () => {
    policy = { ...policy, vary: 'x-any' };
    await ask(open('/kept'));
    for (let count = 0; count < 100; count++) await ask(open(), { headers: { 'x-any': String(count) } });
    const { entries } = (await (await fetch(`${gateway.adminUrl}/cache`)).json()) as { entries: number };
    assert.ok(entries < 200, `${entries} entries`);
    assert.ok(isHit(await ask(open('/kept'))));
  });
});

describe("getting another caller's response", () => {
  test('by a URL that looks like a public file', async () => {
    const alice = await bearer('alice');
    const mallory = await bearer('mallory');
    gateway.web.respondWith((request, response) => {
      const { sub } = JSON.parse(
        Buffer.from(String(request.headers['grapevine-identity']).split('.')[1] ?? '', 'base64url').toString(),
      ) as { sub: string };
      response.writeHead(200, policy).end(`the secret of ${sub}`);
    });
    for (const cacheControl of ['', 'max-age=60', 'must-revalidate, max-age=60', 'private, max-age=60']) {
      policy = cacheControl === '' ? { etag: '"1"' } : { 'cache-control': cacheControl };
      for (const path of [
        '/x.css',
        '/me/x.css',
        '/me%2Ex.css',
        '/me%23.css',
        '/me%3Fx.css',
        '/me?x.css',
        '/static/me.js',
      ]) {
        const address = `${gateway.url}/closed/${own}-${cacheControl.length}${path}`;
        assert.equal((await ask(address, { headers: alice })).body, 'the secret of alice', address);
        assert.equal((await ask(address, { headers: mallory })).body, 'the secret of mallory', address);
        assert.equal((await ask(address)).status, 401, address);
      }
    }
  });

  for (const path of [
    '/me;x.css',
    '/me/..%2fx.css',
    '/me%0a.css',
    '/me%00.css',
    '/me\\x.css',
    '/me%2f..%2fx.css',
    '/me//x.css',
    '/me%252ex.css',
  ]) {
    test(`by an ambiguous path: ${path}`, async () => {
      const { authorization } = await bearer('alice');
      const text = `GET /closed${path} HTTP/1.1\r\nHost: a\r\nAuthorization: ${authorization}\r\nConnection: close\r\n\r\n`;
      assert.deepEqual(statuses((await sendRaw(gateway.port, text)).text), [400]);
    });
  }

  test('without a token, or with one without the scope, though the response is public', async () => {
    policy = { 'cache-control': 'public, max-age=60' };
    const address = `${gateway.url}/closed/${own}`;
    await ask(address, { headers: await bearer('alice') });
    assert.ok(isHit(await ask(address, { headers: await bearer('bob') })));
    assert.equal((await ask(address)).status, 401);
    assert.equal((await ask(address, { headers: { 'cache-control': 'only-if-cached' } })).status, 401);
    assert.equal((await ask(address, { headers: await bearer('carol', 'cluster:read') })).status, 403);
    assert.equal((await ask(address, { headers: { authorization: 'Bearer forged' } })).status, 401);
  });

  test('by the same subject with other scopes', async () => {
    policy = { 'cache-control': 'must-revalidate, max-age=60' };
    const address = `${gateway.url}/closed/${own}`;
    await ask(address, { headers: await bearer('alice', 'messages:read cluster:admin') });
    assert.ok(!isHit(await ask(address, { headers: await bearer('alice', 'messages:read') })));
    assert.ok(isHit(await ask(address, { headers: await bearer('alice', 'messages:read cluster:admin') })));
  });

  test('by a cookie in the response', async () => {
    policy = { ...policy, 'set-cookie': 'session=alice' };
    await ask(open());
    assert.ok(!isHit(await ask(open())));
  });

  test('by pipelining: each response belongs to its request', async () => {
    await ask(open('/kept'));
    const host = `Host: 127.0.0.1:${gateway.port}\r\n`;
    const bytes =
      `GET /open/${own}/slow HTTP/1.1\r\n${host}\r\n` +
      `GET /open/${own}/kept HTTP/1.1\r\n${host}\r\n` +
      `GET /open/${own}/last HTTP/1.1\r\n${host}Connection: close\r\n\r\n`;
    const { text } = await sendRaw(gateway.port, bytes);
    const order = [...text.matchAll(/\["GET","([^"]*)"/g)].map(([, path]) => path);
    assert.deepEqual(order, [`/open/${own}/slow`, `/open/${own}/kept`, `/open/${own}/last`]);
  });
});
