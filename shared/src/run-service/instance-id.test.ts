import assert from 'node:assert/strict';
import { hostname, networkInterfaces } from 'node:os';
import { test } from 'node:test';
import { instanceId } from './instance-id.ts';

test('contains the host name, the address and the port', () => {
  assert.equal(instanceId({ host: '10.0.0.5', port: 8080 }), `${hostname()}/10.0.0.5:8080`);
  assert.equal(instanceId({ host: 'fd00::5', port: 8080 }), `${hostname()}/[fd00::5]:8080`);
});

test('uses the external address instead of loopback and wildcard addresses', () => {
  const hasOutside = Object.values(networkInterfaces()).some((found) => found?.some(({ internal }) => !internal));
  for (const host of ['0.0.0.0', '127.0.0.1']) {
    assert.equal(instanceId({ host, port: 1 }).includes(host), !hasOutside);
  }
});
