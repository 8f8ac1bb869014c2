import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { sendRaw, statuses } from './support/raw-connection.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { type RunningGateway, startRunningGateway } from './support/running-gateway.ts';
import { slowPoints } from './support/slow-points.ts';

const scopes = { read: 'messages:read', write: 'messages:write' };

describe('routes of a configuration', () => {
  let gateway: RunningGateway;
  let third: Awaited<ReturnType<typeof startRecordingUpstream>>;
  before(async () => {
    third = await startRecordingUpstream();
    const settings = {
      upstreams: { third: [third.url] },
      routes: [
        { name: 'by-host', hosts: ['*.example.org'], path: '/**', upstream: 'third', scopes: 'public' },
        { name: 'by-header', path: '/mobile/v1/**', headers: { 'x-beta': 'present' }, upstream: 'third', scopes },
        {
          name: 'mobile-v1',
          path: '/mobile/v1/**',
          upstream: 'mobile',
          scopes,
          deprecation: { since: '2026-01-01', sunset: '2027-01-01', link: 'https://docs.example/v2' },
        },
        { name: 'mobile-v2', path: '/mobile/v2/**', upstream: 'mobile', scopes, rewrite: '/mobile/v1' },
        {
          name: 'changed',
          path: '/web/changed',
          upstream: 'web',
          scopes: { ...scopes, DELETE: 'cluster:admin' },
          requestHeaders: { set: { 'x-new': 'by us', 'x-replaced': 'by us' }, remove: ['x-secret'] },
          responseHeaders: {
            set: { 'x-frame-options': 'SAMEORIGIN', 'cache-control': 'no-store' },
            remove: ['x-inner'],
          },
        },
        { name: 'guarded', path: '/web/guarded', upstream: 'web', scopes: { ...scopes, GET: 'cluster:admin' } },
        { name: 'small', path: '/web/small', upstream: 'web', scopes, maxBodyBytes: 10, timeoutMs: 50 },
        { name: 'seldom', path: '/web/seldom', upstream: 'web', scopes, rate: { perSecond: 1, burst: 2 } },
        { name: 'web', path: '/web/{name}/**', upstream: 'web', scopes, methods: ['GET', 'POST'] },
      ],
    };
    gateway = await startRunningGateway(settings, undefined, undefined, slowPoints);
  });
  after(async () => {
    await gateway.stop();
    await third.stop();
  });

  test('by host, whatever the path', async () => {
    const { text } = await sendRaw(
      gateway.port,
      'GET /x HTTP/1.1\r\nHost: api.example.org:80\r\nConnection: close\r\n\r\n',
    );
    assert.deepEqual(statuses(text), [200]);
    assert.equal(third.received.at(-1)?.url, '/x');
  });

  test('by header, else the next one', async () => {
    await gateway.fetch('/mobile/v1/x', { headers: { 'x-beta': '1' } });
    assert.equal(third.received.at(-1)?.url, '/mobile/v1/x');
    await gateway.fetch('/mobile/v1/y');
    assert.equal(gateway.mobile.received.at(-1)?.url, '/mobile/v1/y');
  });

  test('two versions in parallel: the old one announces its end in every response, the new one has another path', async () => {
    const token = await gateway.token({ scope: 'cluster:read' });
    for (const headers of [{}, { authorization: `Bearer ${token}` }]) {
      const old = await gateway.fetch('/mobile/v1/topics', { headers });
      assert.equal(old.headers.get('deprecation'), '@1767225600');
      assert.equal(old.headers.get('sunset'), 'Fri, 01 Jan 2027 00:00:00 GMT');
      assert.equal(old.headers.get('link'), '<https://docs.example/v2>; rel="deprecation"');
    }
    const current = await gateway.fetch('/mobile/v2/topics/a%20b?x=1');
    assert.equal(current.headers.get('deprecation'), null);
    assert.equal(gateway.mobile.received.at(-1)?.url, '/mobile/v1/topics/a%20b?x=1');
  });

  test('the link to the replacement of a version is added to those of the upstream', async () => {
    gateway.mobile.respondWith((_request, response) => response.writeHead(200, { link: '</2>; rel="next"' }).end());
    const { headers } = await gateway.fetch('/mobile/v1/topics');
    assert.equal(headers.get('link'), '</2>; rel="next", <https://docs.example/v2>; rel="deprecation"');
  });

  test('headers are set, replaced and removed in both directions', async () => {
    gateway.web.respondWith((_request, response) =>
      response.writeHead(200, { 'x-inner': '1', 'cache-control': 'public', 'x-stays': '1' }).end(),
    );
    const response = await gateway.fetch('/web/changed', {
      headers: { 'x-replaced': 'by them', 'x-secret': '1', 'x-stays': '1' },
    });
    const seen = gateway.web.received.at(-1)?.headers ?? {};
    assert.deepEqual(
      ['x-new', 'x-replaced', 'x-secret', 'x-stays'].map((name) => seen[name]),
      ['by us', 'by us', undefined, '1'],
    );
    assert.deepEqual(
      ['x-frame-options', 'cache-control', 'x-inner', 'x-stays'].map((name) => response.headers.get(name)),
      ['SAMEORIGIN', 'no-store', null, '1'],
    );
  });

  test('scopes by method', async () => {
    assert.equal((await gateway.fetch('/web/changed', { method: 'PUT' })).status, 200);
    assert.equal((await gateway.fetch('/web/changed', { method: 'DELETE' })).status, 403);
  });

  test('limits of size, time and rate of one route', async () => {
    assert.equal((await gateway.fetch('/web/small', { method: 'POST', body: 'x'.repeat(11) })).status, 413);
    const chunked = { method: 'POST', body: new Blob(['x'.repeat(11)]).stream(), duplex: 'half' } as RequestInit;
    assert.equal((await gateway.fetch('/web/small', chunked)).status, 413);
    gateway.web.respondWith(() => {});
    assert.equal((await gateway.fetch('/web/small')).status, 504);
    gateway.web.respondWith((_request, response) => void response.end());
    const found = await Promise.all([1, 2, 3].map(() => gateway.fetch('/web/seldom')));
    assert.deepEqual(found.map(({ status }) => status).sort(), [200, 200, 429]);
    assert.equal((await gateway.fetch('/web/other')).status, 200);
  });

  test('the content type of a call does not lift the limit of size on a route for other requests', async () => {
    for (const type of ['application/connect+json', 'application/grpc-web']) {
      // 20 empty messages.
      const body = new Blob([new Uint8Array(100)]).stream();
      const init = { method: 'POST', headers: { 'content-type': type }, body, duplex: 'half' } as const;
      assert.match(await (await gateway.fetch('/web/small', init)).text(), /larger than 10 bytes/, type);
    }
  });

  test('an encoded slash is allowed in a parameter and ambiguous elsewhere', async () => {
    assert.equal((await gateway.fetch('/web/a%2Fb/c')).status, 200);
    assert.equal(gateway.web.received.at(-1)?.url, '/web/a%2Fb/c');
    for (const target of ['/web/a/b%2Fc', '/mobile/v1/a%2Fb', '/nowhere%2Fx']) {
      assert.equal((await gateway.fetch(target)).status, 400, target);
    }
  });

  test('HEAD is allowed wherever GET is, with the same scope', async () => {
    assert.equal((await gateway.fetch('/web/x', { method: 'HEAD' })).status, 200);
    assert.equal(gateway.web.received.at(-1)?.method, 'HEAD');
    assert.equal((await gateway.fetch('/web/guarded', { method: 'HEAD' })).status, 403);
  });

  test('OPTIONS without a token is answered at the edge', async () => {
    const begun = gateway.web.started();
    const response = await fetch(`${gateway.url}/web/x`, { method: 'OPTIONS' });
    assert.deepEqual([response.status, response.headers.get('allow')], [204, 'GET, HEAD, POST, OPTIONS']);
    assert.equal((await fetch(`${gateway.url}/web`, { method: 'OPTIONS' })).status, 404);
    assert.equal(gateway.web.started(), begun);
    await gateway.fetch('/web/changed', { method: 'OPTIONS' });
    assert.equal(gateway.web.received.at(-1)?.method, 'OPTIONS');
  });

  test('unknown methods and paths', async () => {
    const wrong = await gateway.fetch('/web/x', { method: 'DELETE' });
    assert.deepEqual([wrong.status, wrong.headers.get('allow')], [405, 'GET, HEAD, POST']);
    assert.equal((await gateway.fetch('/web')).status, 404);
  });
});
