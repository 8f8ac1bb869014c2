import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loopbackExceptions } from './loopback-exceptions.ts';

test('adds loopback once to the variable that programs read', () => {
  const loopback = 'localhost,127.0.0.1,::1';
  assert.deepEqual(loopbackExceptions({}), { NO_PROXY: loopback });
  assert.deepEqual(loopbackExceptions({ NO_PROXY: loopback }), { NO_PROXY: loopback });
  assert.deepEqual(loopbackExceptions({ NO_PROXY: 'a.example, ::1', no_proxy: '' }), {
    NO_PROXY: 'a.example,::1,localhost,127.0.0.1',
    no_proxy: loopback,
  });
});

test('leaves the entry for all hosts alone, because fetch ignores it in a list', () => {
  assert.deepEqual(loopbackExceptions({ NO_PROXY: '*' }), { NO_PROXY: '*' });
});
