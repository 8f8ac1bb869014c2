import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../connect.ts';
import { jwt, startGateway } from './gateway.fixture.ts';

const url = 'http://gateway.invalid';
const noTopics = { data: { topics: { edges: [], pageInfo: { hasNextPage: false } } } };
const noRoute = () => new Response('404 page not found', { status: 404 });

test('a call is retried after a proxy’s 404, but only if its API has responded before', async () => {
  const responses = [Response.json(noTopics), noRoute(), Response.json(noTopics), noRoute()];
  const client = connect({ url, token: 'token', fetch: async () => responses.shift() });
  await client.topics();
  await client.topics();
  await assert.rejects(client.publish('orders', 'x'), { code: 'NOT_FOUND' });
});

test('a subscription that has used only its WebSocket outlasts a proxy’s 404', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  let hasRoute = true;
  const fetch = async (...request) => (hasRoute ? gateway.fetch(...request) : noRoute());
  const room = clientWith({ token: jwt('ada'), fetch }).subscribe('room', { since: 'AQAA' });
  void room.next();
  await pass(1);
  hasRoute = false;
  gateway.sockets[0].onclose();
  await pass(3);
  hasRoute = true;
  await pass(15);
  assert.equal(gateway.subscribers.length, 2);
});

test('a session keeps its user through a proxy’s 404', async () => {
  const responses = [Response.json({ tag: 'tag', subject: 'ada', scopes: [], claims: {} }), noRoute()];
  const { session } = connect({ url, fetch: async () => responses.shift() });
  await session.user();
  assert.deepEqual([(await session.user()).subject, responses], ['ada', []]);
});
