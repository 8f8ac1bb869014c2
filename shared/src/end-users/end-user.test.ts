import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isEndUser } from './end-user.ts';

test('an end user can at most read and post', () => {
  for (const scopes of [[], ['messages:read:rooms/*'], ['messages:post'], ['messages:read', 'messages:post:a']]) {
    assert.equal(isEndUser({ scopes }), true, String(scopes));
  }
  assert.equal(isEndUser({ scopes: ['messages:read', 'messages:post', 'messages:share:boards/*'] }), true);
  for (const scopes of [['messages:read'], ['messages:post', 'messages:write:a'], ['queues:work'], ['cluster:read']]) {
    assert.equal(isEndUser({ scopes }), false, String(scopes));
  }
});
