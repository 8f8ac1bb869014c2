/** Tests common GraphQL clients with a real cluster through the gateway. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import process from 'node:process';
import { after, before, describe, test } from 'node:test';
import * as apollo4 from '@apollo/client';
import * as apollo3 from 'apollo-client-3/core/index.js';
import { z } from 'zod';
import { Relay } from '../../../fixtures/relay.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { MobileClient } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { scrape } from '../../metrics.ts';
import { apolloClient } from './apollo-client.ts';
import { apolloClient3 } from './apollo-client-3.ts';
import { apolloRooms } from './apollo-room.ts';
import { graphqlSse } from './graphql-sse.ts';
import { graphqlWs } from './graphql-ws.ts';
import type { Library } from './library.ts';
import { urql } from './urql.ts';

/** For a killed process to be back on a machine that is busy with other tests; in milliseconds. */
const comeBackMs = 90_000;

const publish = `mutation Publish($topic: String!, $body: String!, $key: String) {
  publish(input: { topic: $topic, body: $body, idempotencyKey: $key }) { message { id body } }
}`;
const read = 'query Read($topic: String!) { messages(topic: $topic, last: 10) { edges { node { id body } } } }';
const follow = `subscription Follow($topic: String!, $since: String) {
  messageAdded(topic: $topic, since: $since) { message { id body } consistencyToken }
}`;
const publishedSchema = z.object({ publish: z.object({ message: z.object({ body: z.string() }) }) });
const pageSchema = z.object({
  messages: z.object({ edges: z.array(z.object({ node: z.object({ body: z.string() }) })) }),
});
const addedSchema = z.object({
  messageAdded: z.object({ message: z.object({ body: z.string() }), consistencyToken: z.string() }),
});

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let mobile: MobileClient;
before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 1 }), stopCluster);
  mobile = new MobileClient(cluster.gateway, cluster.tokens.mobile);
});

/** Follows a topic as docs/messaging/graphql.md says: after a lost connection, from the last token on. */
class Follower {
  readonly bodies: string[] = [];
  connections = 0;
  readonly #library: Library;
  readonly #topic: string;
  #since: string | undefined;
  #leave: () => void = () => undefined;
  #stopped = false;

  constructor(library: Library, topic: string, since: string) {
    this.#library = library;
    this.#topic = topic;
    this.#since = since;
    this.#connect();
  }

  stop(): void {
    this.#stopped = true;
    this.#leave();
  }

  #connect(): void {
    if (this.#stopped) return;
    const connection = ++this.connections;
    const isCurrent = (): boolean => connection === this.connections;
    this.#leave = this.#library.subscribe(
      follow,
      { topic: this.#topic, since: this.#since },
      {
        next: ({ data, codes }) => {
          if (!isCurrent() || codes.length > 0) return;
          const { message, consistencyToken } = addedSchema.parse(data).messageAdded;
          this.bodies.push(message.body);
          this.#since = consistencyToken;
        },
        ended: () => {
          if (!isCurrent()) return;
          this.connections++;
          this.#leave();
          setTimeout(() => this.#connect(), 100);
        },
      },
    );
  }
}

async function tokenOf(topic: string): Promise<string> {
  const library = graphqlSse(cluster);
  const document = 'query ($topic: String!) { messages(topic: $topic) { consistencyToken } }';
  const { data } = await library.run('query', document, { topic });
  library.dispose();
  return z.object({ messages: z.object({ consistencyToken: z.string() }) }).parse(data).messages.consistencyToken;
}

const setups = { graphqlSse, graphqlWs, apolloClient, apolloClient3, urql };
for (const [name, setup] of Object.entries(setups)) {
  describe(name, () => {
    const topic = `libraries/${name}`;
    let library: Library;
    before(() => {
      library = setup(cluster);
    });
    after(() => library.dispose());

    if (setup === graphqlWs) {
      test('rejects queries and mutations over the subscription connection', async () => {
        assert.deepEqual((await library.run('query', read, { topic })).codes, ['BAD_REQUEST']);
        assert.deepEqual((await library.run('mutation', publish, { topic, body: 'x' })).codes, ['BAD_REQUEST']);
      });
    } else {
      test('runs a mutation and a query', async () => {
        const published = await library.run('mutation', publish, { topic, body: 'one' });
        assert.deepEqual(published.codes, []);
        assert.equal(publishedSchema.parse(published.data).publish.message.body, 'one');
        const page = await library.run('query', read, { topic });
        assert.deepEqual(
          pageSchema.parse(page.data).messages.edges.map(({ node }) => node.body),
          ['one'],
        );
      });
      test('shows the codes of errors', async () => {
        const wrong = { topic: 'a b', body: 'x' };
        assert.deepEqual((await library.run('mutation', publish, wrong)).codes, ['INVALID_TOPIC']);
        assert.deepEqual((await library.run('query', read, wrong)).codes, ['INVALID_TOPIC']);
        const forbidden = 'query Cluster { cluster { nodes { name } } }';
        assert.deepEqual((await library.run('query', forbidden, {})).codes, ['FORBIDDEN']);
        assert.deepEqual((await library.run('query', 'query Wrong { nothing }', {})).codes, [
          'GRAPHQL_VALIDATION_FAILED',
        ]);
      });
    }

    test('shows the code of a subscription that is refused', async () => {
      // urql gives the last result twice.
      const codes = new Set<unknown>();
      const observer = {
        next: (result: { codes: readonly unknown[] }) => {
          for (const code of result.codes) codes.add(code);
        },
        ended: () => {},
      };
      const leave = library.subscribe(follow, { topic: 'a b' }, observer);
      await until('the error', () => codes.size > 0);
      leave();
      assert.deepEqual([...codes], ['INVALID_TOPIC']);
    });

    test('follows a topic across a lost connection without missing or repeating messages', async () => {
      const live = `${topic}/live`;
      const follower = new Follower(library, live, await tokenOf(live));
      await mobile.publish({ topic: live, body: 'before' });
      await until('the first message', () => follower.bodies.length === 1);
      const { pid } = await cluster.process('bff-web');
      process.kill(pid, 'SIGKILL');
      await mobile.publish({ topic: live, body: 'meanwhile' });
      await until('the message of the meantime', () => follower.bodies.length === 2, comeBackMs);
      await mobile.publish({ topic: live, body: 'after' });
      await until('the last message', () => follower.bodies.length === 3);
      follower.stop();
      assert.deepEqual(follower.bodies, ['before', 'meanwhile', 'after']);
      assert.ok(follower.connections > 1);
    });
  });
}

for (const [version, apollo, sharesSocket] of [
  ['3', apollo3, false],
  ['4', apollo4, false],
  ['4, when graphql-ws reconnects', apollo4, true],
]) {
  describe(`grapevine/apollo with Apollo Client ${version}`, () => {
    async function start(t, token = cluster.tokens.web) {
      const relay = await Relay.start(cluster.gateway);
      const rooms = apolloRooms(apollo, `http://${relay.address}`, token);
      // graphql-ws keeps its own retries for an application that also subscribes by itself.
      const ignored = { next() {}, error() {}, complete() {} };
      if (sharesSocket && token === cluster.tokens.web) {
        rooms.socket.subscribe({ query: 'subscription { signals(topic: "own") { topic } }' }, ignored);
      }
      t.after(async () => {
        rooms.client.stop();
        await rooms.socket.dispose().catch(() => {});
        await relay[Symbol.asyncDispose]();
      });
      const topic = `resume/${crypto.randomUUID()}`;
      const published = [];
      const list = { bodies: [], show: (bodies) => (list.bodies = bodies) };
      const send = async (body) => {
        published.push(body);
        await mobile.publish({ topic, body });
      };
      const showsAll = async () => {
        await until('the last message', () => list.bodies.includes(published.at(-1)));
        assert.deepEqual(list.bodies, published);
      };
      return { ...rooms, relay, topic, list, send, showsAll };
    }

    test('fills the gap of a list that joins a subscription late', async (t) => {
      const { open, topic, list, send, showsAll } = await start(t);
      let previewed = [];
      const preview = open(topic, (bodies) => (previewed = bodies), 3);
      t.after(preview.close);
      await send('history');
      const rooms = [open(topic, list.show), open(topic, () => {})];
      for (const room of rooms) t.after(room.close);
      await showsAll();
      preview.follow();
      await send('only in the preview');
      await until('the preview has it', () => previewed.includes('only in the preview'));
      for (const room of rooms) room.follow();
      await send('last');
      await showsAll();
    });

    test('holds events back while resetStore reads a list again', async (t) => {
      const { open, client, relay, topic, list, send, showsAll } = await start(t);
      const room = open(topic, list.show);
      t.after(room.close);
      room.follow();
      for (const body of ['in the page', 'live']) await send(body).then(showsAll);
      relay.inject({ kind: 'delay', to: 'client', match: /edges/, delayMs: 500 });
      const reset = client.resetStore();
      await until('the page is on its way', () => !relay.isPending);
      await send('during the reset');
      await reset;
      await showsAll();
    });

    test('keeps the position of a list that gets older messages', async (t) => {
      const { open, topic, list, send, showsAll } = await start(t);
      for (const body of ['older', 'newer']) await send(body);
      const room = open(topic, list.show, 1);
      t.after(room.close);
      const stop = room.follow();
      await until('the page', () => list.bodies.length === 1);
      await send('live');
      await until('the event', () => list.bodies.length === 2);
      stop();
      const older = { __typename: 'MessageEdge', node: { __typename: 'Message', id: 'older', body: 'older' } };
      room.query.updateQuery(({ messages }) => ({ messages: { ...messages, edges: [older, ...messages.edges] } }));
      await send('while not followed');
      room.follow();
      await showsAll();
    });

    test('repeats nothing for an application that keeps the events itself', async (t) => {
      const { open, client, added, topic, list, send, showsAll } = await start(t);
      await send('history');
      t.after(open(topic, (bodies) => (list.bodies = list.bodies.length > 0 ? list.bodies : bodies)).close);
      await showsAll();
      for (const visit of ['first', 'second']) {
        await send(`before the ${visit} visit`);
        const events = client.subscribe({ query: added, variables: { topic } });
        const subscription = events.subscribe(({ data }) => list.bodies.push(data.messageAdded.message.body));
        await showsAll();
        t.after(open(topic, () => {}).close);
        await send(`in the ${visit} visit`);
        await showsAll();
        subscription.unsubscribe();
      }
    });

    test('marks the whole list of members, also after a cut', async (t) => {
      const { client, relay, topic } = await start(t);
      const changes = [];
      const follow = (text, next) => {
        const query = apollo.gql(`subscription ($topic: String!) { ${text} }`);
        const subscription = client.subscribe({ query, variables: { topic } }).subscribe(next);
        t.after(() => subscription.unsubscribe());
      };
      follow('presenceChanged(topic: $topic) { isWholeList count }', ({ data }) => changes.push(data.presenceChanged));
      await until('the first list', () => changes.length === 1);
      follow('join(topic: $topic, session: "tab") { id }', () => {});
      await until('the member', () => changes.length === 2);
      relay.cut();
      await until('the next list', () => changes.length > 2);
      assert.equal(
        changes
          .slice(0, 3)
          .map(({ isWholeList }) => isWholeList)
          .join(),
        'true,false,true',
      );
    });

    test('without a page, loses nothing by a cut before the first event', async (t) => {
      const { client, added, relay, topic, list, send, showsAll } = await start(t);
      const { promise: subscribing, resolve: onReached } = Promise.withResolvers();
      relay.inject({ kind: 'silence', to: 'client', match: /connection_ack/, onReached });
      const events = client.subscribe({ query: added, variables: { topic } });
      const subscription = events.subscribe(({ data }) => list.bodies.push(data.messageAdded.message.body));
      t.after(() => subscription.unsubscribe());
      await subscribing;
      await send('first');
      relay.cut();
      await showsAll();
    });

    test('continues a page that was read while it waited for the present', async (t) => {
      const { client, added, relay, topic, list, send, showsAll } = await start(t);
      relay.inject({ kind: 'silence', to: 'server', match: /last: 1,/ });
      const events = client.subscribe({ query: added, variables: { topic } });
      const subscription = events.subscribe(({ data }) => list.bodies.push(data.messageAdded.message.body));
      t.after(() => subscription.unsubscribe());
      await until('the link asks for the present', () => !relay.isPending);
      const page = apollo.gql`query ($topic: String!) { messages(topic: $topic) { edges { cursor } } }`;
      await client.query({ query: page, variables: { topic } });
      await send('after the page');
      relay.cut();
      await send('last');
      await showsAll();
    });

    test('does not take a count for the page', async (t) => {
      const { open, client, topic, list, send, showsAll } = await start(t);
      await send('history');
      const room = open(topic, list.show, 10);
      t.after(room.close);
      await showsAll();
      await send('before the count');
      const count = apollo.gql`query ($topic: String!) { messages(topic: $topic) { totalCount } }`;
      await client.query({ query: count, variables: { topic } });
      t.after(room.follow());
      await send('last');
      await showsAll();
    });

    test('reports what a retry cannot solve', async (t) => {
      const errorOf = ({ client, added }, query, topic) =>
        new Promise((resolve) => {
          const events = client.subscribe({ query: query ?? added, variables: { topic } });
          events.subscribe({ next: ({ error }) => resolve(error), error: resolve });
        });
      assert.match((await errorOf(await start(t), undefined, 'a b')).message, /Expected 1 to 200 characters/);
      const signals = apollo.gql`subscription ($topic: String!) { signals(topic: $topic) { __typename } }`;
      assert.match((await errorOf(await start(t, 'wrong'), signals, 'a')).message, /4403 UNAUTHENTICATED/);
      assert.match((await errorOf(await start(t, 'wrong'), undefined, 'a')).message, /401/);
    });
  });
}

test('the WebSockets of clients reach bff-web over a link', async (t) => {
  const protocols = ['graphql-transport-ws', `bearer.${cluster.tokens.web}`];
  // At the latest, the gateway learns from the first one that the BFF takes links.
  for (let i = 0; i < 2; i++) {
    const socket = new WebSocket(`${cluster.gateway.replace('http', 'ws')}/web/graphql`, protocols);
    t.after(() => socket.close());
    await once(socket, 'open');
  }
  assert.match((await scrape(cluster)).get('bff-web'), /^grapevine_web_links\S* 1$/m);
});
