import assert from 'node:assert/strict';
import { test } from 'node:test';
import { usableTopics } from './publish-rules.ts';

test('the topics that a caller may read or publish to are collected once, not for each message', () => {
  const scopes = ['messages:read:a', 'messages:write:b/*', 'messages:post:c', 'messages:erase:d', 'queues:work'];
  const identity = { subject: 'shop', scopes };
  assert.deepEqual(usableTopics(identity).patterns, ['a', 'b/*', 'c']);
  assert.equal(usableTopics(identity), usableTopics(identity));
});
