import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { redisFailure } from './redis-failure.ts';

test('a host with several addresses that all refuse has a reason', async () => {
  const addresses = ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 }));
  const lookup = (_host, _options, done) => done(null, addresses);
  const [error] = await once(connect({ host: 'localhost', port: await lastingPort(), lookup }), 'error');
  assert.match(redisFailure(error, 'redis://localhost'), /ECONNREFUSED 127\.0\.0\.1/);
});
