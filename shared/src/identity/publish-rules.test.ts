import assert from 'node:assert/strict';
import { test } from 'node:test';
import { entryLimits } from '../log/entry.ts';
import { draftAs, getsAuthor, isSharedKey, mayPost, requirePublisher, usableTopics } from './publish-rules.ts';

test('the topics that a caller may read or publish to are collected once, not for each message', () => {
  const scopes = ['messages:read:a', 'messages:write:b/*', 'messages:post:c', 'messages:erase:d', 'queues:work'];
  const identity = { subject: 'shop', scopes };
  assert.deepEqual(usableTopics(identity).patterns, ['a', 'b/*', 'c']);
  assert.equal(usableTopics(identity), usableTopics(identity));
});

const ada = (...scopes) => ({ subject: 'ada', scopes: scopes.map((scope) => `messages:${scope}`) });
const draftOf = (fields) => ({ topic: 'chat', headers: {}, contentType: 'text/plain', body: 'hello', ...fields });

test('end users may publish to no topic that Grapevine acts on, and nobody to an internal topic', () => {
  for (const [scope, topic, needed] of [
    ['post', 'chat'],
    ['post:news', 'chat', 'messages:write or messages:post'],
    ['share', 'chat', 'messages:write or messages:post'],
    ['post', 'bridge/out', 'messages:write'],
    ['post', 'jobs.dead', 'messages:write'],
    ['post', '.grapevine/notes', 'messages:write'],
    ['write', 'bridge/out'],
    ['write', 'jobs.dead'],
    ['write:news', 'chat', 'messages:write or messages:post'],
    ['write', '.grapevine/notes', 'messages:write'],
  ]) {
    const identity = ada(scope);
    assert.equal(mayPost(identity, topic), scope === 'post' && needed === undefined);
    const refusal = { code: 'FORBIDDEN', message: `This requires the scope ${needed} for the topic ${topic}.` };
    for (const publish of [() => requirePublisher(identity, topic), () => draftAs(identity, draftOf({ topic }), 0)]) {
      if (needed === undefined) publish();
      else assert.throws(publish, refusal);
    }
  }
});

test('only messages:write may set the headers that control delivery', () => {
  const draft = draftOf({ headers: { color: 'red', 'grapevine-group': 'billing' } });
  assert.equal(draftAs(ada('write'), draft, 3), draft);
  assert.throws(() => draftAs(ada('post'), draft, 3), { code: 'FORBIDDEN', extensions: { message: 3 } });
});

test("an end user's key gets the author's name, unless it has that name or is shared", () => {
  for (const [scopes, key, stored, isShared] of [
    [['post'], 'k', '~ada~k', false],
    [['post'], '~ada~k', '~ada~k', false],
    [['post', 'share'], 'k', 'k', true],
    [['post', 'share'], '~ada~k', '~ada~k', false],
    [['post', 'share:news'], 'k', '~ada~k', false],
    [['post', 'share', 'write'], 'k', 'k', false],
    [['write'], '~bob~k', '~bob~k', false],
  ]) {
    const identity = ada(...scopes);
    assert.equal(draftAs(identity, draftOf({ key }), 0).key, stored);
    assert.equal(isSharedKey(identity, 'chat', key), isShared);
    assert.equal(getsAuthor(identity, 'chat', key), stored !== key);
  }
  assert.equal(getsAuthor(ada('read'), 'chat', 'k'), false);
  assert.throws(() => draftAs(ada('post', 'share'), draftOf({ key: '~bob~k' }), 0), { code: 'FORBIDDEN' });
});

test("the limit of a key includes the author's name", () => {
  const longest = 'k'.repeat(entryLimits.key - '~ada~'.length);
  assert.equal(draftAs(ada('post'), draftOf({ key: longest }), 0).key, `~ada~${longest}`);
  assert.throws(() => draftAs(ada('post'), draftOf({ key: `${longest}k` }), 0), { code: 'INVALID_ARGUMENT' });
});

test("an end user's idempotency key covers the content, but not the order of the headers", () => {
  const keyOf = (fields) => draftAs(ada('post'), draftOf({ idempotencyKey: 'once', ...fields }), 0).idempotencyKey;
  const changes = [{}, { topic: 'news' }, { key: 'k' }, { body: 'other' }, { headers: { a: '1' } }];
  assert.equal(new Set(changes.map(keyOf)).size, changes.length);
  assert.equal(keyOf({ headers: { a: '1', b: '2' } }), keyOf({ headers: { b: '2', a: '1' } }));
  assert.deepEqual(draftAs(ada('post'), draftOf({}), 0), draftOf({}));
});
