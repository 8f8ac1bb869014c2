/** What the guides promise beyond the lists of a visit. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { gql } from '@apollo/client';
import { useMessages } from '@grapevine/client/react/hooks.ts';
import { createElement } from 'react';
import { createRoot } from 'react-dom/client';
import { Relay } from '../../fixtures/relay.ts';
import { until } from '../../fixtures/until.ts';
import { type HooksCluster, startHooksCluster } from '../react-hooks/hooks-cluster.ts';
import { installWindow, mount } from '../react-hooks/mount.ts';
import { apolloGuide } from './clients.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: HooksCluster;
before(async () => {
  resources.use(installWindow());
  cluster = await startHooksCluster(resources);
});

const page = gql`query ($topic: String!) { messages(topic: $topic) { edges { node { id body } } } }`;
const publish = gql`mutation ($topic: String!) { publish(input: { topic: $topic, body: "once" }) { heldBy } }`;
const hasCode = (code) => (error) => (error.errors ?? error.graphQLErrors)[0].extensions.code === code;

for (const version of [3, 4]) {
  describe(`Apollo Client ${version}`, () => {
    async function start(t, getToken = () => cluster.token('ada')) {
      const relay = resources.use(await Relay.start(cluster.gateway));
      const declared = await apolloGuide(version, 'apolloHandler', { url: `http://${relay.address}`, getToken });
      t.after(() => declared.grapevine.close());
      const topic = crypto.randomUUID();
      const read = async () => (await declared.client.query({ query: page, variables: { topic } })).data.messages.edges;
      return { ...declared, relay, topic, read };
    }

    test('the room loads older messages, and sends', async (t) => {
      const { App, topic } = await start(t);
      for (const body of 'abcde') await cluster.operator.publish(topic, body);
      const container = window.document.createElement('div');
      const root = createRoot(container);
      t.after(() => root.unmount());
      root.render(createElement(App, { topic, last: 2, onError: assert.ifError }));
      const shows = (text) => until(text, () => assert.equal(container.textContent, text) ?? true);
      await shows('OlderdeGreet');
      for (const [button, text] of [
        ['Older', 'OlderbcdeGreet'],
        ['Greet', 'OlderbcdeHelloGreet'],
        ['Older', 'abcdeHelloGreet'],
      ]) {
        [...container.querySelectorAll('button')].find((one) => one.textContent === button).click();
        await shows(text);
      }
    });

    test('after a lost response, a query is sent again, and a mutation is not', async (t) => {
      const { client, relay, topic, read } = await start(t);
      relay.inject({ kind: 'cut', to: 'client' });
      await assert.rejects(client.mutate({ mutation: publish, variables: { topic } }), /No response/);
      relay.inject({ kind: 'cut', to: 'client' });
      assert.equal((await read()).length, 1);
      await assert.rejects(client.mutate({ mutation: publish, variables: { topic: 'a b' } }), hasCode('INVALID_TOPIC'));
    });

    test('a response for the previous permissions is not used', async (t) => {
      let scope = 'messages:read';
      const { grapevine, relay, topic, read } = await start(t, () => cluster.token('ada', scope));
      await cluster.operator.publish(topic, 'secret');
      const onReached = () => {
        scope = 'messages:read:other';
        void grapevine.renewToken();
      };
      relay.inject({ kind: 'delay', to: 'client', delayMs: 1_000, onReached });
      assert.deepEqual(await read(), []);
    });

    test('after clearStore, the next user does not read with the token of the previous one', async (t) => {
      let user = 'ada';
      const { client, read } = await start(t, () => cluster.token(user));
      await read();
      user = 'bob';
      await client.clearStore();
      await assert.rejects(read(), hasCode('UNAUTHENTICATED'));
    });

    test('a subscription ends when the server completes it, or the client is closed', async (t) => {
      const { client, grapevine, topic } = await start(t, () => cluster.token('ada', 'messages:read queues:work'));
      const endOf = (text) =>
        new Promise((complete, error) => {
          const next = (result) => result.error && error(result.error);
          client.subscribe({ query: gql(`subscription { ${text} }`) }).subscribe({ next, complete, error });
        });
      const signals = endOf(`signals(topic: "${topic}") { topic }`);
      const job = await cluster.operator.queue(topic).add('job');
      await job.cancel();
      await endOf(`jobUpdates(group: "${topic}", ids: ["${job.id}"]) { state }`);
      grapevine.close();
      await signals;
    });
  });
}

test('a list of the hooks that is far behind reads a new page', async (t) => {
  const topic = 'rooms/busy';
  const client = cluster.connect({ token: await cluster.token('ada') });
  const initial = await client.messages(topic, { last: 20 });
  for (let sent = 0; sent < 2_000; sent += 100) {
    await cluster.operator.publishAll(Array.from({ length: 100 }, (_, i) => ({ topic, body: `${sent + i + 1}` })));
  }
  const { mock } = t.mock.method(client, 'messages');
  using room = mount({ client }, () => useMessages(topic, { pageSize: 20, initial }));
  await until('the newest message', () => room.now.messages.at(-1)?.body === '2000');
  assert.ok(mock.calls.some(({ arguments: [, { last }] }) => last === 20));
  assert.equal(Number(room.now.messages[0].body) + room.now.messages.length, 2_001);
});
