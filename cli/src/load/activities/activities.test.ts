import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { fakeGateway, sendJson } from '../../commands/command.fixture.ts';
import { bodyOf, Published } from '../checks/published.ts';
import { Traffic } from '../traffic.ts';
import { Audience } from './audience.ts';
import { counters } from './counters.ts';

test('the check of counters ends at its deadline if the target hangs', async () => {
  let hangs = false;
  await using gateway = await fakeGateway((_request, response) => {
    if (!hangs) sendJson(response, 201, { id: 'id', token: 'token' });
  });
  const random = new SeededRandom(1);
  const traffic = new Traffic({}, 'run', '', random);
  const context = { target: { url: gateway.url }, traffic, random, users: 1, tokenOf: () => 'token' };
  const activity = await counters.start(context);
  hangs = true;
  // Each of these would wait for a connection, and then for its own timeout.
  for (let i = 0; i < 100; i++) activity.requests.increase();
  const [{ passed, found }] = await activity.check(10);
  assert.equal(passed, undefined);
  assert.match(found, /increases have no verdict.*NO_ANSWER/);
});

/** One subscriber of the topic `news`, and a function that sends it a message. */
async function subscribe(context) {
  const page = { messages: { edges: [], pageInfo: {}, consistencyToken: 'AQAA' } };
  const gateway = await fakeGateway((_request, response) => sendJson(response, 200, { data: page }));
  const deliverTo = new Map<string, (id: string, body: string) => void>();
  class Socket {
    readyState = 1;
    constructor() {
      queueMicrotask(() => this.onopen());
    }
    send(text: string): void {
      const { type, id, payload } = JSON.parse(text);
      const reply = (message) => queueMicrotask(() => this.onmessage?.({ data: JSON.stringify(message) }));
      if (type === 'connection_init') reply({ type: 'connection_ack' });
      if (type !== 'subscribe') return;
      const [topic] = payload.variables.topics;
      deliverTo.set(topic, (messageId, body) => {
        const message = { id: messageId, topic, body, contentType: 'text/plain', headers: {}, createdAt: new Date() };
        reply({ id, type: 'next', payload: { data: { event: { message, consistencyToken: 'AQAA' } } } });
      });
    }
    close(): void {}
  }
  const original = globalThis.WebSocket;
  globalThis.WebSocket = Socket;
  context.after(() => {
    globalThis.WebSocket = original;
  });
  const published = new Published();
  const options = { url: gateway.url, subscribers: 1, topics: ['news'], tokenOf: async () => 'token' };
  const audience = await Audience.gather({ ...options, published, keyPrefix: 'run/', maxRecorded: 20 });
  context.after(() => audience[Symbol.dispose]());
  context.after(() => gateway[Symbol.asyncDispose]());
  return { audience, published, deliver: await until('it has subscribed', () => deliverTo.get('news')) };
}

test('a message that nobody got is missing, also in a run with more messages than are recorded', async (context) => {
  const { audience, published, deliver } = await subscribe(context);
  for (let i = 0; i < 30; i++) {
    published.acknowledge('news', `run/${i}`, `${i}`);
    if (i !== 9) deliver(`${i}`, bodyOf(`run/${i}`));
  }
  await until('all have arrived', async () => (await audience.check(0)).found.startsWith('29 deliveries'));
  assert.match((await audience.check(0)).found, /; 1 missing/);
  deliver('9', bodyOf('run/9'));
  assert.ok((await audience.check()).passed);
});

test('subscribers ignore what others publish to their topics', async (context) => {
  const { audience, published, deliver } = await subscribe(context);
  published.acknowledge('news', 'run/1', '2');
  deliver('1', 'Hello from someone else');
  deliver('2', bodyOf('run/1'));
  const { passed, found } = await audience.check();
  assert.ok(passed, found);
  assert.match(found, /^1 deliveries/);
});
