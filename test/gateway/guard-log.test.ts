import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../fixtures/until.ts';
import { startRunningGateway } from './support/running-gateway.ts';

test('the access log names the guards of a request', async (t) => {
  const open = { upstream: 'web', scopes: 'public' };
  const gateway = await startRunningGateway({
    routes: [
      { name: 'metrics', path: '/metrics', scopes: 'public', respond: { status: 404 } },
      { name: 'me', path: '/users/me/**', ...open, scopes: 'authenticated' },
      { name: 'user', path: '/users/{id}', ...open, scopes: 'support' },
      { name: 'wiki', hosts: ['wiki.test'], path: '/wiki/**', ...open, forwardAuth: { upstream: 'mobile' } },
      { name: 'all', path: '/**', ...open, cors: { origins: ['*'] } },
    ],
  });
  t.after(() => gateway.stop());
  for (const [path, status, guards] of [
    ['/users/me', 403, ['user']],
    ['/METRICS', 404, ['metrics']],
    ['/wiki/a', 403, ['wiki']],
    ['/users/7', 403, undefined],
    ['/users/me/settings', 200, undefined],
  ]) {
    await (await gateway.fetch(path)).arrayBuffer();
    const lineOfRequest = () => gateway.logs.find((line) => line.path === path);
    await until('the request is logged', () => lineOfRequest() !== undefined);
    assert.deepEqual([lineOfRequest().status, lineOfRequest().guards], [status, guards], path);
  }
});
