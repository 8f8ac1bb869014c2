import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from './connect.ts';

const consistencyToken = 'AQ';
const nodeOf = (id) => ({ id, body: '', contentType: 'text/plain', headers: [], createdAt: '2026-01-01' });
const pageOf = (ids) => {
  const edges = ids.map((id) => ({ node: nodeOf(id) }));
  return { data: { messages: { edges, pageInfo: { hasNextPage: false }, consistencyToken } } };
};
const failure = (code) => ({ errors: [{ message: code, extensions: { code } }] });

/** Erases a topic in which each erasure reveals the next of `count` messages. */
function eraseOneByOne(count) {
  let erased = 0;
  const fetch = async (_url, { body }) => {
    if (body.includes('mayRead')) return Response.json({ data: { mayRead: true } });
    if (JSON.parse(body).variables.id !== undefined) {
      erased++;
      return Response.json({ data: { eraseMessage: { heldBy: 1, consistencyToken } } });
    }
    return Response.json(pageOf(erased < count ? [`${erased}`] : []));
  };
  return connect({ url: 'http://gateway.invalid', token: 'token', fetch }).eraseTopic('news');
}

test('eraseTopic erases the duplicates that its erasures reveal', async () => {
  assert.deepEqual(await eraseOneByOne(3), { count: 3 });
});

test('eraseTopic ends although a writer goes on', async () => {
  assert.deepEqual(await eraseOneByOne(Number.POSITIVE_INFINITY), { count: 5 });
});

/** Erases a topic. Its message `expiring` expires before the erasure, and `foreign` may not be erased. */
function eraseAmong(ids, permission = { data: { mayRead: true } }) {
  const stored = new Set(ids);
  const respond = ({ query, variables: { id } }) => {
    if (query.includes('mayRead')) return permission;
    if (id === undefined) return pageOf([...stored]);
    if (id !== 'foreign') stored.delete(id);
    return id === 'own' ? { data: { eraseMessage: { heldBy: 1, consistencyToken } } } : failure('NOT_FOUND');
  };
  const fetch = async (_url, { body }) => Response.json(respond(JSON.parse(body)));
  return connect({ url: 'http://gateway.invalid', token: 'token', fetch }).eraseTopic('news');
}

test('eraseTopic passes over a message that has expired, but not one that stays', async () => {
  assert.deepEqual(await eraseAmong(['expiring', 'own']), { count: 1 });
  await assert.rejects(eraseAmong(['foreign', 'own']), { code: 'NOT_FOUND' });
});

test('eraseTopic does not take an unreadable topic for an empty one', async () => {
  await assert.rejects(eraseAmong([], { data: { mayRead: false } }), { code: 'FORBIDDEN' });
  await assert.rejects(eraseAmong([], failure('QUERY_TOO_COMPLEX')), { code: 'QUERY_TOO_COMPLEX' });
});

test('eraseTopic works with a server that does not know mayRead', async () => {
  for (const code of ['GRAPHQL_VALIDATION_FAILED', 'OPERATION_NOT_ALLOWED']) {
    assert.deepEqual(await eraseAmong(['own'], failure(code)), { count: 1 });
  }
});
