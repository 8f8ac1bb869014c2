/** Tests common GraphQL clients with a real cluster through the gateway. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import process from 'node:process';
import { after, before, describe, test } from 'node:test';
import { z } from 'zod';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { MobileClient } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { scrape } from '../metrics.ts';
import { apolloClient } from './apollo-client.ts';
import { apolloClient3 } from './apollo-client-3.ts';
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

/** Follows a topic as docs/clients.md says: after a lost connection, from the last token on. */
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
