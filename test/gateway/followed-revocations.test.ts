/** What a gateway does with upstreams that have no revocations for it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startRunningGateway } from '@grapevine/gateway/testing/running-gateway.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { lastingPort } from '../fixtures/lasting-port.ts';

const nowhere = [`http://127.0.0.1:${await lastingPort()}`];
const own = { name: 'own', path: '/own', upstream: 'web', scopes: 'messages:read' };

async function statusWith(settings) {
  const gateway = await startRunningGateway(settings);
  try {
    const { status } = await gateway.fetch('/own');
    const ready = await fetch(`${gateway.adminUrl}/readyz`);
    return { status, ready: ready.status, paths: gateway.web.received.map(({ url }) => url) };
  } finally {
    await gateway.stop();
  }
}

test("a gateway with only one's own routes asks no upstream for revocations", async () => {
  assert.deepEqual(await statusWith({ routes: [own], revocations: {} }), { status: 200, ready: 200, paths: ['/own'] });
});

test('until a BFF has responded, credentials are accepted only if revocations are not required', async () => {
  const settings = { extraRoutes: [own], upstreams: { mobile: nowhere } };
  const strict = await statusWith({ ...settings, revocations: { upstreams: ['mobile'] } });
  assert.deepEqual(strict, { status: 503, ready: 503, paths: [] });
  const lenient = await statusWith({ ...settings, revocations: { upstreams: ['mobile'], required: false } });
  assert.deepEqual(lenient, { status: 200, ready: 200, paths: ['/own'] });
});

test('revocations cannot be followed through an unknown upstream', () => {
  assert.throws(() => configSchema.parse({ gateway: { revocations: { upstreams: ['shop'] } } }), /no upstream shop/);
});
