import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mayRead } from './may-read.ts';

const failingWith = (code) => () => Promise.reject(Object.assign(new Error(code), { code }));

test('only a server that does not know the question is taken to allow reading', async () => {
  assert.equal(await mayRead(async () => ({ mayRead: false })), false);
  assert.equal(await mayRead(failingWith('GRAPHQL_VALIDATION_FAILED')), true);
  assert.equal(await mayRead(failingWith('OPERATION_NOT_ALLOWED')), true);
  await assert.rejects(mayRead(failingWith('UNAVAILABLE')), { code: 'UNAVAILABLE' });
});
