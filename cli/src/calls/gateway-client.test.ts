import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { simulateTime } from '@grapevine/test/fixtures/simulated-time.ts';
import { z } from 'zod';
import { GatewayClient } from './gateway-client.ts';

test('after a call has failed, nothing keeps asking the gateway', async (t) => {
  const client = new GatewayClient({ url: `http://127.0.0.1:${await lastingPort()}`, token: 'token' });
  const pass = simulateTime(t);
  const requests = t.mock.method(globalThis, 'fetch', () => Promise.reject(new TypeError('fetch failed'))).mock;
  await assert.rejects(client.get(z.unknown(), '/mobile/v1/topics'));
  await pass(30);
  assert.equal(requests.callCount(), 1);
});

test('names the reason if all addresses of a gateway refuse the connection', async (t) => {
  const client = new GatewayClient({ url: `http://127.0.0.1:${await lastingPort()}`, token: 'token' });
  const cause = Object.assign(new AggregateError([]), { code: 'ECONNREFUSED' });
  t.mock.method(globalThis, 'fetch', () => Promise.reject(new TypeError('fetch failed', { cause })));
  await assert.rejects(client.get(z.unknown(), '/mobile/v1/topics'), /\(ECONNREFUSED\)/);
});
