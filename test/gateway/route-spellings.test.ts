/** A stricter route cannot be avoided by spelling its path differently. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { sendRaw, statuses } from './support/raw-connection.ts';
import { type RunningGateway, startRunningGateway } from './support/running-gateway.ts';

const route = (name, path, scopes, more = {}) => ({ name, path, upstream: 'web', scopes, ...more });
let gateway: RunningGateway;
before(async () => {
  gateway = await startRunningGateway({
    extraRoutes: [
      route('status', '/api/status', 'public'),
      route('admin', '/api/admin/**', 'shop:admin'),
      route('keys', '/api/apiKeys', 'shop:admin', { methods: ['GET'] }),
      route('item', '/api/{item}', 'authenticated'),
      route('api', '/api/**', 'authenticated'),
      route('files', '/files/{name}', 'public'),
      route('orders', '/orders', 'authenticated'),
      route('other', '/other', 'shop:admin', { upstream: 'mobile' }),
      { name: 'screen', path: '/screen/{area}', scopes: 'public', compose: { one: { path: '/api/{area}/users' } } },
      route('pages', '/**', 'public'),
    ],
  });
  gateway.web.respondWith(({ url }, response) =>
    response.setHeader('content-type', 'application/json').end(JSON.stringify(url)),
  );
});
after(() => gateway.stop());

async function status(path: string, scope?: string, method = 'GET'): Promise<number> {
  const headers = scope === undefined ? {} : { authorization: `Bearer ${await gateway.token({ scope })}` };
  const response = await fetch(gateway.url + path, { method, headers });
  await response.body?.cancel();
  return response.status;
}

test('every spelling of a path needs its scope, and works with it', async () => {
  const cases = ['/api/ADMIN/users', '/API/admin', '/api/%41dmin/x', '/api/adm%C4%B1n/x', '/api/apikeys'];
  const ends = ['/api/apiKeys/', '/api/admin./users', '/api/admin%20/users'];
  const slashes = ['/api/admin%2Fusers', '/api/%2FAdmin', '/files/..%2Fapi%2Fadmin%2Fusers'];
  for (const path of [...cases, ...ends, ...slashes, '/screen/ADMIN']) {
    const found = [await status(path), await status(path, 'openid'), await status(path, 'shop:admin')];
    assert.deepEqual(found, [401, 403, 200], path);
  }
});

test('a public catch-all does not open a route that needs a token', async () => {
  for (const path of ['/ORDERS', '/orders/'])
    assert.deepEqual([await status(path), await status(path, 'openid')], [401, 200]);
  const before = gateway.web.received.length;
  assert.equal(await status('/ORDERS', undefined, 'OPTIONS'), 204);
  assert.equal(gateway.web.received.length, before);
});

test('a spelling gains nothing from a laxer route', async () => {
  assert.deepEqual([await status('/api/status'), await status('/api/STATUS')], [200, 401]);
});

test('other upstreams, methods and paths, and slashes in names, stay open', async () => {
  for (const path of ['/OTHER', '/orders.js', '/files/a%2Fb']) assert.equal(await status(path), 200, path);
  assert.equal(await status('/api/APIKEYS', 'openid', 'POST'), 200);
  assert.equal(await status('/mobile/v1/topics/a%2Fpresence/messages', 'messages:read'), 200);
});

test('a backslash is forwarded in the query, and refused in the path', async () => {
  assert.equal(await (await fetch(`${gateway.url}/search?user=OFFICE\\ada`)).json(), '/search?user=OFFICE\\ada');
  const { text } = await sendRaw(gateway.port, 'GET /api\\admin?a=\\ HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n');
  assert.deepEqual(statuses(text), [400]);
});
