/** What the guides promise beyond the lists of a visit. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { gql } from '@apollo/client';
import { GrapevineError } from '@grapevine/client/client-error.ts';
import { useMessages } from '@grapevine/client/react/hooks.ts';
import { combineTokens, tokenOfEntry } from '@grapevine/client/reading/consistency.ts';
import { createElement, StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { Relay } from '../../../fixtures/relay.ts';
import { until } from '../../../fixtures/until.ts';
import { type HooksCluster, startHooksCluster } from '../react-hooks/hooks-cluster.ts';
import { installWindow, mount } from '../react-hooks/mount.ts';
import { apolloGuide, apolloModules } from './clients.ts';
import { blockWith, runBlocks } from './manual-code.ts';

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

/** Renders the room of the Apollo guide. */
function showRoom(t, App, topic, onError = assert.ifError) {
  const container = window.document.createElement('div');
  const root = createRoot(container);
  t.after(() => root.unmount());
  root.render(createElement(StrictMode, null, createElement(App, { topic, last: 2, onError })));
  return {
    shows: (text) => until(text, () => assert.equal(container.textContent, text) ?? true),
    showsAlert: () => until('an alert', () => container.querySelector('[role=alert]') !== null),
    click: (text) => [...container.querySelectorAll('button')].find((one) => one.textContent === text).click(),
  };
}

/** Makes clients that connect from now on wait for `release` before they get a response to a request with `text`. */
function holdResponses(t, text) {
  const held = Promise.withResolvers();
  const released = Promise.withResolvers();
  const send = fetch;
  t.mock.method(globalThis, 'fetch', async (url, request) => {
    const response = await send(url, request);
    if (!request.body?.includes(text)) return response;
    // From memory, the body reaches the client before the response to any later request.
    const complete = new Response(await response.text(), response);
    held.resolve();
    await released.promise;
    request.signal?.throwIfAborted();
    return complete;
  });
  return { held: held.promise, release: released.resolve };
}

for (const version of [3, 4]) {
  describe(`Apollo Client ${version}`, () => {
    async function start(t, getToken = () => cluster.token('ada'), setUp = 'apolloHandler') {
      const relay = resources.use(await Relay.start(cluster.gateway));
      const declared = await apolloGuide(version, setUp, { url: `http://${relay.address}`, getToken });
      t.after(() => declared.grapevine?.close() ?? declared.socket?.dispose());
      const topic = crypto.randomUUID();
      const read = async () => (await declared.client.query({ query: page, variables: { topic } })).data.messages.edges;
      return { ...declared, relay, topic, read };
    }

    test('the list without updateQuery shows new messages, and drops erased ones', async (t) => {
      const { client, topic } = await start(t);
      const blocks = [blockWith('apollo', 'function LatestMessages')];
      const { LatestMessages } = await runBlocks(blocks, { client }, apolloModules[version]);
      const { shows } = showRoom(t, LatestMessages, topic);
      const { id } = await cluster.operator.publish(topic, 'a');
      await shows('a');
      await cluster.operator.publish(topic, 'b');
      await shows('ab');
      await cluster.operator.erase(id);
      await shows('b');
    });

    test('the cache keeps no event of a room that the user has lost', async (t) => {
      let scope = 'messages:read';
      const { App, client, grapevine, topic } = await start(t, () => cluster.token('ada', scope));
      const { shows } = showRoom(t, App, topic, () => undefined);
      await shows('Greet');
      await cluster.operator.publish(topic, 'secret');
      await shows('secretGreet');
      scope = 'messages:read:other';
      await grapevine.renewToken();
      assert.doesNotMatch(JSON.stringify(client.extract()), /secret/);
      await shows('Greet');
    });

    test('the room loads older messages, and sends', async (t) => {
      const { App, topic } = await start(t);
      for (const body of 'abcde') await cluster.operator.publish(topic, body);
      const { shows, click } = showRoom(t, App, topic);
      await shows('OlderdeGreet');
      for (const [button, text] of [
        ['Older', 'OlderbcdeGreet'],
        ['Greet', 'OlderbcdeHelloGreet'],
        ['Older', 'abcdeHelloGreet'],
      ]) {
        click(button);
        await shows(text);
      }
    });

    test('an older page does not bring back a message that was erased while it was under way', async (t) => {
      const older = holdResponses(t, '"before":');
      const { App, client, topic } = await start(t);
      const ids = {};
      for (const body of 'abcd') ids[body] = (await cluster.operator.publish(topic, body)).id;
      const { shows, click } = showRoom(t, App, topic);
      await shows('OldercdGreet');
      click('Older');
      await older.held;
      for (const body of 'bd') await cluster.operator.erase(ids[body]);
      // Apollo renders no change while `fetchMore` runs, so only its cache shows that the erasures have arrived.
      await until('the erasures', () => !JSON.stringify(client.extract().ROOT_QUERY).includes(ids.d));
      older.release();
      await shows('acGreet');
    });

    test('an older page that arrives after the user has lost the room is dropped', async (t) => {
      const older = holdResponses(t, '"before":');
      let scope = 'messages:read';
      const { App, grapevine, topic } = await start(t, () => cluster.token('ada', scope));
      for (const body of 'abcd') await cluster.operator.publish(topic, body);
      const { shows, click } = showRoom(t, App, topic);
      await shows('OldercdGreet');
      click('Older');
      await older.held;
      scope = 'messages:read:other';
      await grapevine.renewToken();
      older.release();
      // The room may be empty before the older page has been handled.
      await grapevine.messages(topic);
      await shows('Greet');
    });

    test('a room that was refused is live again once the user may read it', async (t) => {
      let scope = 'messages:read';
      const { App, grapevine, topic } = await start(t, () => cluster.token('ada', scope));
      const { shows, showsAlert } = showRoom(t, App, topic, () => undefined);
      await shows('Greet');
      await cluster.operator.publish(topic, 'a');
      await shows('aGreet');
      scope = 'messages:post';
      await grapevine.renewToken();
      await showsAlert();
      scope = 'messages:read';
      await grapevine.renewToken();
      await shows('aGreet');
      await cluster.operator.publish(topic, 'b');
      await shows('abGreet');
    });

    for (const [how, refusal] of [
      ['throws', () => Promise.reject(new GrapevineError('UNAUTHENTICATED', 'You are signed out.'))],
      ['returns a page', () => '<html>'],
    ]) {
      test(`a room shows the error while the token function ${how}, and is live again with a token`, async (t) => {
        const user = crypto.randomUUID();
        const token = await cluster.token(user);
        const getToken = t.mock.fn(() => token);
        const { App, grapevine, topic } = await start(t, getToken);
        const { shows, showsAlert } = showRoom(t, App, topic, () => undefined);
        await shows('Greet');
        await cluster.operator.publish(topic, 'a');
        await shows('aGreet');
        getToken.mock.mockImplementation(refusal);
        await cluster.operator.revoke({ token });
        await showsAlert();
        getToken.mock.mockImplementation(() => cluster.token(user));
        await grapevine.renewToken();
        await shows('aGreet');
        await cluster.operator.publish(topic, 'b');
        await shows('abGreet');
      });
    }

    test('a list without React drops its messages when another user signs in', async (t) => {
      let user = 'ada';
      const { follow, grapevine, topic } = await start(t, () => cluster.token(user));
      await cluster.operator.publish(topic, 'secret');
      let shown = [];
      const show = (messages) => {
        shown = messages;
      };
      t.after(follow(topic, 2, show, () => undefined));
      await until('the message', () => shown.length === 1);
      user = 'bob';
      await assert.rejects(grapevine.renewToken(), /another user/);
      await until('an empty list', () => shown.length === 0);
    });

    test('a room waits for a token function that fails at first', async (t) => {
      let calls = 0;
      const { App, topic } = await start(t, () => (++calls < 3 ? assert.fail('offline') : cluster.token('ada')));
      await showRoom(t, App, topic).shows('Greet');
    });

    test('after clearStore, a token that was requested for the previous user is not used', async (t) => {
      const getToken = t.mock.fn(() => cluster.token('ada'));
      const { client, grapevine, read } = await start(t, getToken);
      await read();
      const late = Promise.withResolvers();
      getToken.mock.mockImplementation(() => late.promise);
      grapevine.renewToken().catch(() => undefined);
      await until('the request for a token', () => getToken.mock.callCount() === 2);
      getToken.mock.mockImplementation(() => cluster.token('bob'));
      await client.clearStore();
      late.resolve(cluster.token('ada'));
      await assert.rejects(read(), hasCode('UNAUTHENTICATED'));
    });

    test('a list that is far behind reads a new page, although the network was down when it asked', async (t) => {
      const send = fetch;
      let isBack = false;
      const published = Promise.withResolvers();
      t.mock.method(globalThis, 'fetch', async (url, request) => {
        if (isBack || !request.body?.includes('messageCount')) return send(url, request);
        await published.promise;
        isBack = true;
        relay.isRefusing = false;
        throw new TypeError('fetch failed');
      });
      const relay = resources.use(await Relay.start(cluster.gateway));
      const access = { url: `http://${relay.address}`, getToken: () => cluster.token('ada') };
      const { socket, follow } = await apolloGuide(version, 'resumeSubscriptions', access);
      const topic = crypto.randomUUID();
      let shown: unknown[] | undefined;
      const show = (messages) => {
        shown = messages.map(({ body }) => body);
      };
      t.after(follow(topic, 2, show, assert.ifError));
      t.after(() => socket.dispose());
      await until('the first page', () => shown);
      await cluster.operator.publish(topic, 'live');
      await until('the first event', () => shown?.length === 1);
      relay.isRefusing = true;
      relay.cut();
      await cluster.operator.publishAll(Array.from({ length: 60 }, (_, i) => ({ topic, body: `${i + 1}` })));
      published.resolve();
      await until('the newest message', () => shown?.at(-1) === '60');
      assert.deepEqual(shown, ['59', '60']);
    });

    test('the signal in fetchOptions ends a query', async (t) => {
      const responses = holdResponses(t, 'edges');
      const { client, topic } = await start(t);
      const controller = new AbortController();
      const context = { fetchOptions: { signal: controller.signal } };
      const query = client.query({ query: page, variables: { topic }, context });
      await responses.held;
      controller.abort(new Error('Not needed.'));
      responses.release();
      await assert.rejects(query, /Not needed/);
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

    test('a refusal for the previous permissions is not used', async (t) => {
      const responses = holdResponses(t, 'edges');
      let scope = 'messages:post';
      const { grapevine, read } = await start(t, () => cluster.token('ada', scope));
      const edges = read();
      await responses.held;
      scope = 'messages:read';
      await grapevine.renewToken();
      responses.release();
      assert.deepEqual(await edges, []);
    });

    test('after clearStore, the next user does not read with the token of the previous one', async (t) => {
      let user = 'ada';
      const { client, read } = await start(t, () => cluster.token(user));
      await read();
      user = 'bob';
      await client.clearStore();
      await assert.rejects(read(), hasCode('UNAUTHENTICATED'));
    });

    for (const setUp of ['apolloHandler', 'resumeSubscriptions']) {
      for (const [outcome, scopeBefore, scopeAfter, expected] of [
        ['messages', 'messages:read', 'messages:read:other', []],
        ['refusal', 'messages:post', 'messages:read', ['secret']],
      ]) {
        test(`with ${setUp}, a query after clearStore does not get the ${outcome} of an equal one before`, async (t) => {
          const responses = holdResponses(t, 'edges');
          let scope = scopeBefore;
          const { client, topic, read } = await start(t, () => cluster.token('ada', scope), setUp);
          await cluster.operator.publish(topic, 'secret');
          const cancelled = assert.rejects(read());
          await responses.held;
          scope = scopeAfter;
          await client.clearStore();
          const next = read();
          responses.release();
          const bodies = (await next).map(({ node }) => node.body);
          assert.deepEqual(bodies, expected);
          await cancelled;
        });
      }
    }

    test('a query outlives clearStore of another client with the same link', async (t) => {
      const responses = holdResponses(t, 'edges');
      const { client, topic, read } = await start(t);
      const other = new client.constructor({ link: client.link, cache: new client.cache.constructor() });
      await other.mutate({ mutation: publish, variables: { topic: `${topic}/other` } });
      const edges = read();
      await responses.held;
      await other.clearStore();
      responses.release();
      assert.deepEqual(await edges, []);
    });

    test('a query outlives a reset of the cache alone', async (t) => {
      const responses = holdResponses(t, 'edges');
      const { client, read } = await start(t);
      const edges = read();
      await responses.held;
      await client.cache.reset();
      responses.release();
      assert.deepEqual(await edges, []);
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

for (const [name, declaration, variables] of [
  ['a variable', 'String!', { topic: 'urql/given' }],
  ['the default of a variable', 'String = "urql/default"', {}],
]) {
  test(`urql continues a watched page without \`since\`, if the topic is ${name}`, async (t) => {
    const access = { GATEWAY: cluster.gateway, getToken: () => cluster.token('ada') };
    const { grapevine, client } = await runBlocks([blockWith('urql', 'connect(')], access);
    t.after(() => grapevine.close());
    const topic = variables.topic ?? 'urql/default';
    await new Promise((resolve) => client.query(page, { topic }).subscribe(resolve));
    await cluster.operator.publish(topic, 'meanwhile');
    const bodies = [];
    client
      .subscription(
        `subscription ($topic: ${declaration}) { messageAdded(topic: $topic) { message { body } } }`,
        variables,
      )
      .subscribe(({ data }) => bodies.push(data?.messageAdded.message.body));
    await until('the event', () => bodies.includes('meanwhile'));
    assert.deepEqual(bodies, ['meanwhile']);
  });
}

/** Each returns the library's client, and functions that run a document with a topic. */
const adapters = {
  async 'Apollo Client'(url, getToken) {
    const { grapevine, client } = await apolloGuide(4, 'apolloHandler', { url, getToken });
    return {
      grapevine,
      mutate: (mutation, topic) => client.mutate({ mutation, variables: { topic } }),
      query: (query, topic) => client.query({ query, variables: { topic }, fetchPolicy: 'network-only' }),
      subscribe: (query, topic, next) => client.subscribe({ query, variables: { topic } }).subscribe(next),
    };
  },
  async urql(url, getToken) {
    const { grapevine, client } = await runBlocks([blockWith('urql', 'connect(')], { GATEWAY: url, getToken });
    return {
      grapevine,
      mutate: (mutation, topic) => client.mutation(mutation, { topic }).toPromise(),
      query: (query, topic) => client.query(query, { topic }).toPromise(),
      subscribe: (query, topic, next) => client.subscription(query, { topic }).subscribe(next),
    };
  },
};

for (const [name, start] of Object.entries(adapters)) {
  test(`a query of ${name} requires what its client has written, read and received`, async (t) => {
    const { mock } = t.mock.method(globalThis, 'fetch');
    const { grapevine, mutate, query, subscribe } = await start(cluster.gateway, () => cluster.token('ada'));
    t.after(() => grapevine.close());
    const topic = crypto.randomUUID();
    const newest = gql`query ($topic: String!) { messages(topic: $topic, last: 1) { edges { node { origin seq } } } }`;
    const requiresNewest = async () => {
      const { data } = await query(newest, topic);
      const sent = mock.calls.at(-1).arguments[1].headers['grapevine-consistency'];
      const { origin, seq } = data.messages.edges[0].node;
      return sent !== undefined && combineTokens(sent, tokenOfEntry(origin, seq)) === sent;
    };
    await mutate(publish, topic);
    assert.ok(await requiresNewest(), 'its mutation');
    await grapevine.publish(topic, 'by the library');
    assert.ok(await requiresNewest(), 'a publish of the library');
    await cluster.operator.publish(topic, 'by another client');
    await until('a query requires what the one before has read', requiresNewest);
    const added = gql`subscription ($topic: String!) { messageAdded(topic: $topic) { message { id } } }`;
    const event = new Promise((resolve) => subscribe(added, topic, resolve));
    await cluster.operator.publish(topic, 'an event');
    await event;
    assert.ok(await requiresNewest(), 'an event');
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
