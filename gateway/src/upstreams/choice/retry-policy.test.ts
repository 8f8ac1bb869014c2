import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ExchangeOptions } from '../engines/exchange.ts';
import { explainFailure, RequestNotSent } from '../engines/failures.ts';
import { StreamedBody } from '../engines/request-body.ts';
import { retryTargetAfter } from './retry-policy.ts';

function options(settings: Partial<ExchangeOptions> = {}): ExchangeOptions {
  return {
    engine: 'dispatch',
    method: 'GET',
    path: '/',
    headers: [],
    body: undefined,
    upgrade: false,
    idleTimeoutMs: 1,
    deadlineMs: 1,
    hedgeAfterMs: undefined,
    onInterim: () => {},
    ...settings,
  };
}

const broke = { error: explainFailure(new Error('socket hang up'), true) };
const silent = { error: new GrapevineError('UPSTREAM_TIMEOUT', '') };
const refused = { error: explainFailure(new Error('connect ECONNREFUSED'), false) };
const resting = { error: new RequestNotSent('other-instance', 'UNAVAILABLE', '', { retryAfterSeconds: 1 }) };
const tooLarge = { error: new GrapevineError('PAYLOAD_TOO_LARGE', '') };

test('idempotent requests are retried: at any instance after a broken connection, elsewhere after timeouts and server errors', () => {
  for (const safe of [
    ...['GET', 'HEAD', 'OPTIONS', 'PUT', 'DELETE'].map((method) => options({ method })),
    options({ method: 'POST', headers: ['idempotency-key', 'k'], body: Buffer.from('x') }),
  ]) {
    assert.equal(retryTargetAfter(broke, safe), 'any-instance');
    assert.equal(retryTargetAfter(silent, safe), 'other-instance');
    for (const status of [502, 503, 504]) assert.equal(retryTargetAfter({ status }, safe), 'other-instance');
    for (const status of [500, 501, 505]) assert.equal(retryTargetAfter({ status }, safe), 'none');
    assert.equal(retryTargetAfter(tooLarge, safe), 'none');
  }
});

test('other requests are retried only if they were not sent', () => {
  for (const method of ['POST', 'PATCH']) {
    for (const outcome of [broke, silent, { status: 503 }])
      assert.equal(retryTargetAfter(outcome, options({ method })), 'none');
    assert.equal(retryTargetAfter(refused, options({ method })), 'any-instance');
    assert.equal(retryTargetAfter(resting, options({ method })), 'other-instance');
  }
});

test('a streamed body is retried only while it is unread and nothing was sent', () => {
  const request = Object.assign(new Readable({ read: () => {} }), { complete: true });
  const body = new StreamedBody({ body: request, headers: {}, context: {} } as never, [Buffer.from('a')], 1);
  assert.equal(retryTargetAfter(refused, options({ body })), 'any-instance');
  assert.equal(retryTargetAfter(broke, options({ body })), 'none');
  body.read();
  for (const outcome of [broke, refused, { status: 503 }])
    assert.equal(retryTargetAfter(outcome, options({ body })), 'none');
});

test('only a header with the name Idempotency-Key allows a retry, not one with that value', () => {
  const after = (...headers: string[]) => retryTargetAfter(broke, options({ method: 'POST', headers }));
  assert.equal(after('x-request-id', 'idempotency-key'), 'none');
  assert.equal(after('x-request-id', 'idempotency-key', 'idempotency-key', '1'), 'any-instance');
});
