import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Code } from '@connectrpc/connect';
import { catalogue } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { connectErrorOf } from './rpc-errors.ts';

test('no final refusal has the status that clients and proxies retry', () => {
  const final = Object.keys(catalogue).filter((code) => !catalogue[code].retryable && catalogue[code].status < 500);
  const retried = final.filter((code) => connectErrorOf(new GrapevineError(code, '')).code === Code.Unavailable);
  assert.deepEqual(retried, []);
});
