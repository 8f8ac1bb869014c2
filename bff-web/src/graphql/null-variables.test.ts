/** A variable with a default may stand where a value is required, so only the execution notices that it is null. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { WebSocket } from 'ws';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';

let web: WebUnderTest;
let since: string;
before(async () => {
  web = await startWeb(1);
  const publish = () => web.graph('mutation { publish(input: { topic: "a", body: "x" }) { consistencyToken } }');
  since = (await publish()).data.publish.consistencyToken;
  await publish();
});
after(() => web.stop());

const [topic, flag] = ['($v: String = "a")', '($v: Boolean = true)'];
const operations = () => [
  `query ${topic} { messages(topic: $v) { totalCount } }`,
  `query ${flag} { messages(topic: "a") @skip(if: $v) { totalCount } }`,
  `query ${flag} { messages(topic: "a") { edges { node { id body @skip(if: $v) } } } }`,
  `query ${flag} { messages(topic: "a") { ... @include(if: $v) { totalCount } } }`,
  `query ${topic} { __type(name: $v) { name } }`,
  `mutation ${topic} { publish(input: { topic: $v, body: "x" }) { heldBy } }`,
  `subscription ${topic} { signals(topic: $v) { body } }`,
  `subscription ${topic} { messageAdded(topics: [$v]) { message { id } } }`,
  `subscription ${flag} { messageAdded(topic: "a", since: "${since}") { message { id body @skip(if: $v) } } }`,
  `subscription ${flag} { oldestMessage(topic: "a") { id @include(if: $v) } }`,
];

/** Each returns the text of the first result. */
const transports = {
  async WebSocket(t, headers, payload) {
    const socket = new WebSocket(`${web.url}/web/graphql`, 'graphql-transport-ws', { headers });
    t.after(() => socket.terminate());
    const received = [];
    socket.on('message', (data) => received.push(String(data)));
    await once(socket, 'open');
    socket.send('{"type":"connection_init"}');
    socket.send(JSON.stringify({ id: '1', type: 'subscribe', payload }));
    return await until(() => received.find((text) => text.includes('"id":"1"')));
  },
  async HTTP(_t, identity, payload) {
    const accept = payload.query.startsWith('subscription') ? 'text/event-stream' : 'application/json';
    const headers = { ...identity, accept, 'content-type': 'application/json' };
    const response = await web.request({ method: 'POST', headers, body: JSON.stringify(payload) });
    let text = '';
    for await (const part of response.body.pipeThrough(new TextDecoderStream())) {
      text += part;
      if (/^data: .*\n/m.test(text)) break;
    }
    return text;
  },
};

const callers = { 'a service': {}, 'an end user': { subject: 'ada', scopes: ['messages:read:a', 'messages:post:a'] } };

for (const [transport, send] of Object.entries(transports)) {
  for (const [caller, identity] of Object.entries(callers)) {
    test(`null for a required value is the mistake of ${caller}, over ${transport}`, async (t) => {
      // A WebSocket refuses these queries and mutations.
      for (const query of operations().filter((one) => transport === 'HTTP' || one.startsWith('subscription'))) {
        const text = await send(t, web.identity(identity), { query, variables: { v: null } });
        assert.match(text, /not to be null.*"code":"GRAPHQL_VALIDATION_FAILED","retryable":false/, `${query} ${text}`);
      }
      assert.deepEqual(
        web.logged.filter(({ level }) => level === 'error'),
        [],
      );
    });
  }
}
