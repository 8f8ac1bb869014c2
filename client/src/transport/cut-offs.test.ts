import assert from 'node:assert/strict';
import { test } from 'node:test';
import { watchCutOffs } from './cut-offs.ts';
import { startGateway } from './gateway.fixture.ts';

const message = { id: '1', topic: 'news', key: 'k', body: '', contentType: 'text/plain', createdAt: '2026-01-01' };
const added = { message: { ...message, body: 'Hello', headers: [] }, consistencyToken: 'AQAA' };
const erased = { id: '2', consistencyToken: 'AQAA' };
const changes = async (client) => (await client.state('news')).changes();

/** Returns a client, and a function that sends an event to its latest subscription of a GraphQL field. */
function start(t) {
  const { gateway, clientWith, pass } = startGateway(t);
  async function send(field, event) {
    await pass(1);
    gateway.subscribers.findLast(({ query }) => query.includes(field)).send('next', { data: { event } });
    await pass(3);
  }
  return { client: clientWith({ token: 'token' }), send };
}

for (const [name, open, field, event] of [
  ['a subscription receives a message', (client) => client.subscribe('news'), 'messageAdded', added],
  ['a subscription receives an erasure', (client) => client.erasures('news'), 'messageErased', erased],
  ['a subscription receives a signal', (client) => client.signals('news'), 'signal', [{ author: 'ada', body: 1 }]],
  ['a state receives a message', changes, 'messageAdded', added],
  ['a state is read again after an erasure', changes, 'messageErased', erased],
]) {
  for (const loopBegins of ['before', 'during']) {
    const counts = loopBegins === 'during';
    test(`if ${name}, a loop that began ${loopBegins} a job ${counts ? 'counts' : 'does not count'}`, async (t) => {
      const { client, send } = start(t);
      const stream = await open(client);
      const earlierLoop = counts ? undefined : Array.fromAsync(stream);
      const isCutOff = watchCutOffs();
      const loop = earlierLoop ?? Array.fromAsync(stream);
      await send(field, event);
      client.close();
      await loop;
      assert.equal(isCutOff(), counts);
    });
  }
}

test('a subscription that jobs share counts for each job that calls next()', async (t) => {
  const { client, send } = start(t);
  const shared = client.subscribe('news');
  await Promise.all([shared.next(), send('messageAdded', added)]);
  const isCutOff = watchCutOffs();
  const next = shared.next();
  client.close();
  assert.deepEqual([(await next).done, isCutOff()], [true, true]);
});
