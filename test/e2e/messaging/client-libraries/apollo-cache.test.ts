/** The link with ordinary uses of Apollo's cache. The server is a list in memory behind the real schema. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import * as apollo4 from '@apollo/client';
import { relayStylePagination } from '@apollo/client/utilities';
import { resumeSubscriptions } from '@grapevine/client/apollo/link.ts';
import apollo3 from 'apollo-client-3/core/core.cjs';
import { buildSchema, graphqlSync, print } from 'graphql';
import { until } from '../../../fixtures/until.ts';

const schema = buildSchema(readFileSync(new URL('../../../../bff-web/schema.graphql', import.meta.url), 'utf8'));
/** Only the server can read these tokens, and no two are equal, as if logs were closed all the time. */
const tokenAfter = (count) => `${count} ${crypto.randomUUID()}`;
const countIn = (token) => Number.parseInt(token, 10);
const nodeOf = (id) => ({ __typename: 'Message', id });
const edgeOf = (node) => ({ __typename: 'MessageEdge', cursor: node.id, node });
const appended = (list, node) => ({ ...list, edges: [...list.edges, edgeOf(node)] });
const frozen = (value) => JSON.parse(JSON.stringify(value), (_, member) => Object.freeze(member));

/** One topic, whose messages have the ids 1, 2 and so on. */
class Server {
  count = 2;
  failingPages = 0;
  /** So many pages come from a node that has only the first two messages. */
  laggingPages = 0;
  freezes = false;
  /** Is called between reading a response and sending it, which waits for the promise that it may return. */
  beforeResponse;
  subscriptions = 0;
  events = 0;
  readonly subscribers = new Set();

  publish(messages = 1) {
    this.count += messages;
    for (const catchUp of [...this.subscribers]) catchUp();
  }

  subscribe({ variables }, sink) {
    this.subscriptions++;
    let sent = countIn(variables.grapevineSince);
    const catchUp = () => {
      while (sent < this.count && this.subscribers.has(catchUp)) {
        const event = { __typename: 'MessageEvent', message: nodeOf(`${++sent}`), consistencyToken: tokenAfter(sent) };
        this.events++;
        sink.next({ data: { messageAdded: event } });
      }
    };
    this.subscribers.add(catchUp);
    setImmediate(catchUp);
    return () => this.subscribers.delete(catchUp);
  }

  async respond({ query, variables }, observer) {
    if (variables.topic === 'room' && this.failingPages-- > 0) return observer.error(new Error('offline'));
    const messages = ({ last, before }) => {
      const count = variables.topic === 'room' && this.laggingPages-- > 0 ? 2 : this.count;
      const ids = Array.from({ length: before ? before - 1 : count }, (_, i) => `${i + 1}`).slice(-last);
      return { edges: ids.map(nodeOf).map(edgeOf), consistencyToken: tokenAfter(count) };
    };
    const messageCount = ({ since }) => ({ count: this.count - countIn(since), exact: true });
    const rootValue = { messages, messageCount, topic: ({ name }) => ({ name, messages }) };
    const result = graphqlSync({ schema, source: print(query), variableValues: variables, rootValue });
    if (this.beforeResponse) await this.beforeResponse(result.data);
    observer.next(this.freezes ? { data: frozen(result.data) } : JSON.parse(JSON.stringify(result)));
    observer.complete();
  }
}

for (const [version, apollo] of Object.entries({ 3: apollo3, 4: apollo4 })) {
  const { ApolloClient, ApolloLink, gql, InMemoryCache, Observable } = apollo;
  const edges = 'edges { cursor node { id } }';
  const page = gql`query ($topic: String!, $last: Int, $before: String) {
    messages(topic: $topic, last: $last, before: $before) { ${edges} } }`;
  const added = gql`subscription { messageAdded(topic: "room") { message { id } } }`;
  const variables = { topic: 'room', last: 9 };
  const oldPage = { messages: { __typename: 'MessageConnection', edges: [edgeOf(nodeOf('1'))] } };

  function start(t, { policy = {}, ...options } = {}) {
    const server = new Server();
    const respond = (operation) =>
      new Observable((observer) => void setImmediate(() => server.respond(operation, observer)));
    const link = ApolloLink.from([new ApolloLink(resumeSubscriptions(server, Observable)), new ApolloLink(respond)]);
    const cache = new InMemoryCache({ typePolicies: { Query: { fields: { messages: policy } } } });
    const client = new ApolloClient({ cache, link, ...options });

    function open(watched = {}) {
      const query = client.watchQuery({ query: page, variables, ...watched });
      const watching = query.subscribe({ next: () => {}, error: () => {} });
      const stops = [() => watching.unsubscribe()];
      const close = () => stops.map((stop) => stop());
      t.after(close);
      const follow = (keys = ['messages']) => {
        const updateQuery = (previous, { subscriptionData: { data } }) => ({
          ...previous,
          ...Object.fromEntries(keys.map((key) => [key, appended(previous[key], data.messageAdded.message)])),
        });
        stops.push(query.subscribeToMore({ document: added, updateQuery }));
      };
      const shows = (expected, key = 'messages') => {
        const shown = () => client.readQuery({ query: query.query, variables: query.variables })[key].edges;
        const check = () =>
          assert.equal(
            shown()
              .map(({ node }) => node.id)
              .join(' '),
            expected,
          ) ?? true;
        return until(`the list ${expected}`, check);
      };
      return { query, follow, shows, close };
    }

    async function following(watched, expected = '1 2') {
      const room = open(watched);
      room.follow();
      await room.shows(expected);
      await until('the subscription', () => server.subscribers.size > 0);
      return room;
    }
    return { server, client, cache, open, following };
  }

  describe(`Apollo Client ${version}`, () => {
    // In version 3, an error ends the query and its subscriptions.
    for (const failingPages of version === '3' ? [0] : [0, 1]) {
      test('a message that arrives just as a list is closed is shown when it opens again', async (t) => {
        const { server, following } = start(t);
        (await following()).close();
        server.publish();
        await until('the end of the subscription', () => server.subscribers.size === 0);
        await following({}, '1 2 3');
      });

      test('a subscription that is started again gets the message that arrived just as it ended', async (t) => {
        const { server, client } = start(t);
        await client.query({ query: page, variables });
        const ids = [];
        const subscribe = () =>
          client.subscribe({ query: added }).subscribe(({ data }) => ids.push(data.messageAdded.message.id));
        const first = subscribe();
        await until('the subscription', () => server.subscribers.size > 0);
        first.unsubscribe();
        server.publish();
        await until('the end of the subscription', () => server.subscribers.size === 0);
        const second = subscribe();
        t.after(() => second.unsubscribe());
        await until('the new subscription', () => server.subscribers.size > 0);
        server.publish();
        await until('the last message', () => ids.includes('4'));
        assert.deepEqual(ids, ['3', '4']);
      });

      test('a list in a fragment on a topic gets what was published while it was closed', async (t) => {
        const { server, client } = start(t);
        const query = gql`query { topic(name: "room") { ...Room } } fragment Room on Topic { messages(last: 9) { ${edges} } }`;
        await client.query({ query });
        server.publish();
        await client.query({ query: page, variables });
        const watched = client.watchQuery({ query });
        const watching = watched.subscribe({ next: () => {} });
        t.after(() => watching.unsubscribe());
        const updateQuery = ({ topic }, { subscriptionData: { data } }) => ({
          topic: { ...topic, messages: appended(topic.messages, data.messageAdded.message) },
        });
        watched.subscribeToMore({ document: added, updateQuery });
        await until('the subscription', () => server.subscribers.size > 0);
        server.publish();
        const shown = () => client.readQuery({ query }).topic.messages.edges.map(({ node }) => node.id);
        await until('the last message', () => shown().includes('4'));
        assert.deepEqual(shown(), ['1', '2', '3', '4']);
      });

      test(`reads a list without a position again, after ${failingPages} failures`, async (t) => {
        const { server, cache, following } = start(t);
        server.failingPages = failingPages;
        cache.writeQuery({ query: page, variables, data: oldPage });
        const room = await following();
        server.publish();
        await room.shows('1 2 3');
      });
    }

    test('reads a list without a position again when a query changes to it', async (t) => {
      const { cache, following } = start(t);
      cache.writeQuery({ query: page, variables, data: oldPage });
      const room = await following({ variables: { ...variables, last: 1 } }, '2');
      await room.query.setVariables(variables);
      await room.shows('1 2');
    });

    test('a late subscribeToMore catches up at once, and repeats nothing for others', async (t) => {
      const { server, client, open } = start(t);
      const room = open();
      await room.shows('1 2');
      const seen = [];
      const badge = client.subscribe({ query: added }).subscribe(({ data }) => seen.push(data.messageAdded.message.id));
      t.after(() => badge.unsubscribe());
      server.publish();
      await until('the event', () => seen.length === 1);
      room.follow();
      await room.shows('1 2 3');
      server.publish();
      await room.shows('1 2 3 4');
      assert.deepEqual(seen, ['3', '4']);
    });

    const twoLists = gql`query ($topic: String!) {
      a: messages(topic: $topic, last: 9) { ${edges} } b: messages(topic: $topic, last: 1) { ${edges} } }`;

    test('two lists of one query each have their own subscribeToMore', async (t) => {
      const { server, open } = start(t);
      const room = open({ query: twoLists });
      for (const key of ['a', 'b']) room.follow([key]);
      await room.shows('1 2', 'a');
      server.publish();
      server.publish();
      await room.shows('1 2 3 4', 'a');
      await room.shows('4', 'b');
    });

    test('a subscription starts at the list that is furthest behind, also after a network error', async (t) => {
      const { server, client, open } = start(t);
      const ahead = open();
      await ahead.shows('1 2');
      await open({ variables: { ...variables, last: 8 } }).shows('1 2');
      server.publish();
      await ahead.query.refetch();
      server.failingPages = 2;
      const ids = [];
      const events = client.subscribe({ query: added }).subscribe(({ data }) => ids.push(data.messageAdded.message.id));
      t.after(() => events.unsubscribe());
      server.publish();
      await until('the new message', () => ids.includes('4'));
      assert.deepEqual(ids, ['3', '4']);
    });

    test('a list takes a message that another list of its query has', async (t) => {
      const { server, client, open } = start(t);
      const room = open({ query: twoLists });
      await room.shows('1 2', 'a');
      server.publish();
      await client.query({ query: page, variables, fetchPolicy: 'network-only' });
      room.follow(['a', 'b']);
      await room.shows('3', 'b');
      await room.shows('1 2 3', 'a');
    });

    const prepend = (existing, incoming, { args }) =>
      args.before ? { ...incoming, edges: [...incoming.edges, ...existing.edges] } : incoming;
    const updateQuery = ({ messages }, { fetchMoreResult }) => ({
      messages: prepend(messages, fetchMoreResult.messages, { args: { before: true } }),
    });
    for (const [name, { policy, ...more }] of Object.entries({
      updateQuery: { updateQuery },
      relayStylePagination: { policy: relayStylePagination(['topic']) },
      'a merge function': { policy: { keyArgs: ['topic'], merge: prepend } },
    })) {
      test(`a list keeps its position when ${name} adds older messages`, async (t) => {
        const { server, following } = start(t, { policy });
        const newest = { variables: { ...variables, last: 1 } };
        const room = await following(newest, '2');
        await room.query.fetchMore({ variables: { before: '2' }, ...more });
        server.publish();
        await room.shows('1 2 3');
        room.close();
        server.publish();
        await following(newest, '1 2 3 4');
      });
    }

    test('follows a list whose merge function drops the position', async (t) => {
      const merge = (_, { __typename, edges }) => ({ __typename, edges });
      const { server, following } = start(t, { policy: { merge } });
      const room = await following({ fetchPolicy: 'network-only' });
      server.publish();
      await room.shows('1 2 3');
      assert.equal(server.subscriptions, 1);
    });

    for (const [name, policy, fetchPolicy = 'cache-first'] of [
      ['with a position', {}],
      ['without a position', { merge: (_, { __typename, edges }) => ({ __typename, edges }) }],
      ['with no-cache', {}, 'no-cache'],
    ]) {
      test(`a list ${name} is refetched until a lagging node has its event`, async (t) => {
        const { server, open } = start(t, { policy });
        // Version 3 shows its queries to the link only if one of them watches the cache.
        open({ query: gql`{ __typename }` });
        const { query } = open({ fetchPolicy });
        query.subscribeToMore({ document: added });
        await until('the subscription', () => server.subscribers.size > 0);
        server.laggingPages = 3;
        server.publish();
        await until('the event', () => query.getCurrentResult().data?.messages.edges.length === 3);
      });
    }

    test('a query without a list does not skip to the page of another query', async (t) => {
      const { server, client, open } = start(t);
      const { query } = open({ query: gql`{ messageCount(topic: "room", since: "0") { count } }` });
      const count = () => query.getCurrentResult().data?.messageCount.count;
      await until('the first count', () => count() === 2);
      // During both refetches, another query reads a message whose event is still on its way.
      server.beforeResponse = async (data) => {
        if (data.messageCount === undefined || server.count === 4) return;
        await until('the subscription', () => server.subscribers.size > 0);
        server.count++;
        await client.query({ query: page, variables, fetchPolicy: 'no-cache' });
      };
      query.subscribeToMore({ document: added });
      await until('the second refetch', () => count() >= 3);
      server.publish(0);
      await until('the newest count', () => count() === 4);
    });

    test('a subscribeToMore whose query is shown later misses nothing that an equal subscription got', async (t) => {
      const { server, client } = start(t);
      await client.query({ query: page, variables });
      const event = Promise.withResolvers();
      const badge = client.subscribe({ query: added }).subscribe(event.resolve);
      t.after(() => badge.unsubscribe());
      server.publish();
      await event.promise;
      const query = client.watchQuery({ query: page, variables });
      const updateQuery = ({ messages }, { subscriptionData: { data } }) => ({
        messages: appended(messages, data.messageAdded.message),
      });
      query.subscribeToMore({ document: added, updateQuery });
      await until('both subscriptions', () => server.subscribers.size === 2);
      server.publish();
      const watching = query.subscribe({ next: () => {} });
      t.after(() => watching.unsubscribe());
      await until('all messages', () => client.readQuery({ query: page, variables }).messages.edges.length === 4);
    });

    test('a subscription keeps no process alive by itself', async (t) => {
      const { mock } = t.mock.method(globalThis, 'setInterval');
      await start(t).following();
      assert.deepEqual(
        mock.calls.map(({ result }) => result.hasRef()),
        [false],
      );
    });

    test('does not repeat what a mutation has added', async (t) => {
      const { server, cache, following } = start(t);
      const room = await following();
      const add = (id) =>
        cache.updateQuery({ query: page, variables }, ({ messages }) => ({ messages: appended(messages, nodeOf(id)) }));
      cache.recordOptimisticTransaction(() => add('soon'), 'mutation');
      server.publish();
      cache.batch({ update: () => add('4'), removeOptimistic: 'mutation' });
      server.publish();
      server.publish();
      await room.shows('1 2 3 4 5');
    });

    for (const [name, watched] of [
      ['cache-and-network', { fetchPolicy: 'cache-and-network' }],
      ['polling', { pollInterval: 5 }],
      [
        'a fragment',
        {
          query: gql`query ($topic: String!) { messages(topic: $topic, last: 9) { ...List @unmask } }
        fragment List on MessageConnection { ${edges} }`,
        },
      ],
    ]) {
      test(`follows a list with ${name} after a second mount, a refetch and an eviction`, async (t) => {
        const { server, cache, open, following } = start(t, { dataMasking: true });
        const first = open(watched);
        first.follow();
        first.close();
        const room = await following(watched);
        const refetch = room.query.refetch();
        server.publish();
        await refetch;
        await room.shows('1 2 3');
        cache.evict({ fieldName: 'messages' });
        cache.gc();
        await room.shows('1 2 3');
        server.publish();
        await room.shows('1 2 3 4');
        assert.doesNotMatch(JSON.stringify(room.query.getCurrentResult().data), /grapevine/);
      });
    }

    const newestTwo = { variables: { ...variables, last: 2 } };

    test('a list that has missed 5,000 messages reads a page, and none of their events', async (t) => {
      const { server, following } = start(t);
      (await following(newestTwo)).close();
      await until('the end of the subscription', () => server.subscribers.size === 0);
      server.publish(5_000);
      const room = await following(newestTwo, '5001 5002');
      server.publish();
      await room.shows('5001 5002 5003');
      assert.equal(server.events, 1);
    });

    test('an open list reads a page instead of a flood of events', async (t) => {
      const { server, following } = start(t);
      const room = await following(newestTwo);
      server.publish(5_000);
      await room.shows('5001 5002');
      assert.equal(server.events, 102);
    });

    test('a list that begins with the oldest messages gets every event that it has missed', async (t) => {
      const { server, client, open } = start(t);
      const query = gql`{ messages(topic: "room", first: 2) { ${edges} } }`;
      await client.query({ query });
      server.publish(51);
      const room = open({ query });
      room.follow();
      await room.shows(Array.from({ length: 53 }, (_, i) => i + 1).join(' '));
      assert.equal(server.events, 51);
    });

    test('two components of one list keep their subscriptions, and one takes over from the other', async (t) => {
      const { server, following } = start(t);
      const first = await following();
      const second = await following();
      await until('both subscriptions', () => server.subscribers.size === 2);
      for (const expected of ['1 2 3', '1 2 3 4']) {
        server.publish();
        await second.shows(expected);
      }
      assert.equal(server.subscriptions, 2);
      server.publish();
      first.close();
      await second.shows('1 2 3 4 5');
    });

    test('a list that is updated by hand gets each message once, also after a refetch', async (t) => {
      const { server, client, cache, open } = start(t);
      const room = open();
      await room.shows('1 2');
      const events = client.subscribe({ query: added }).subscribe(({ data }) => {
        const { messages } = cache.readQuery({ query: page, variables });
        cache.writeQuery({ query: page, variables, data: { messages: appended(messages, data.messageAdded.message) } });
      });
      t.after(() => events.unsubscribe());
      server.publish();
      await room.shows('1 2 3');
      server.count++;
      await room.query.refetch();
      server.publish();
      await room.shows('1 2 3 4 5');
    });

    for (const method of ['resetStore', 'clearStore']) {
      test(`${method} ends the connection`, async (t) => {
        const { server, client, following } = start(t);
        server.terminate = t.mock.fn();
        await following();
        await client[method]();
        assert.equal(server.terminate.mock.callCount(), 1);
      });
    }

    test('an untested version gets one warning, and its lists are refetched', async (t) => {
      const warn = t.mock.method(console, 'warn', () => {});
      const { server, client, cache, following } = start(t);
      // Version 3 is recognized only by its cache, so this one has to lack a method.
      if (version === '4') client.version = '4.2.12';
      else Object.setPrototypeOf(cache, new Proxy(InMemoryCache.prototype, { has: (_, name) => name === 'watches' }));
      const room = await following(newestTwo);
      server.publish();
      await room.shows('2 3');
      assert.equal(
        warn.mock.calls.filter(({ arguments: [text] }) => /grapevine.apollo is tested/.test(text)).length,
        1,
      );
    });

    // In version 3, an error ends the query and its subscriptions.
    for (const fetchPolicy of version === '3' ? [] : ['cache-first', 'network-only']) {
      test(`a list with ${fetchPolicy} whose first query fails is loaded and live after the outage`, async (t) => {
        const { server, following } = start(t);
        server.failingPages = 2;
        const room = await following({ fetchPolicy });
        server.publish();
        await room.shows('1 2 3');
      });
    }

    test('stores the position of a frozen page', async (t) => {
      const { server, client, cache } = start(t);
      server.freezes = true;
      await client.query({ query: page, variables });
      assert.match(JSON.stringify(cache.extract()), /messageAdded/);
    });

    test('leaves the arrays of another schema alone', async (t) => {
      const { client, cache } = start(t);
      await client.query({ query: page, variables });
      const query = gql`{ chats { messages(topic: "x") { ... on Text { text } } } }`;
      const data = { chats: [{ __typename: 'Chat', messages: [{ __typename: 'Text', text: 'hello' }] }] };
      cache.writeQuery({ query, data });
      assert.deepEqual(cache.readQuery({ query }), data);
    });
  });
}
