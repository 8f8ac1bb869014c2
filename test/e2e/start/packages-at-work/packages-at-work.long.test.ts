import assert from 'node:assert/strict';
import { connect as connectSocket } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { apolloClient } from '../../messaging/client-libraries/apollo-client.ts';
import { startCollector } from '../../operations/tracing/collector.ts';

/** Requests of each kind. Health checks call the packages too, but far less often. */
const times = 25;
const path = '/mobile/v1/topics/orders%2Feu/messages';
const publish = 'mutation { publish(input: {topic: "orders/eu", body: "4 crates", acks: 2}) { heldBy } }';
const page = '{ messages(topic: "orders/eu", last: 5) { edges { node { id } } } }';

const edge = ['gateway express', 'gateway opossum'];
const node = ['node express'];
const rest = [...edge, 'bff-mobile express'];
const graphql = [...edge, 'bff-web express', 'bff-web graphql-yoga'];

for (const isTraced of [false, true]) {
  describe(`in a default cluster ${isTraced ? 'with' : 'without'} tracing`, () => {
    const resources = new AsyncDisposableStack();
    after(() => resources.disposeAsync());
    let cluster: Cluster;
    let directory: string;

    before(async () => {
      directory = resources.use(await temporaryFolder()).path;
      const tracing = isTraced && { GRAPEVINE_TRACING__ENDPOINT: resources.use(await startCollector()).endpoint };
      const counter = {
        NODE_OPTIONS: `--import=${import.meta.resolve('./call-counter.ts')}`,
        CALL_COUNTER_FOLDER: directory,
      };
      const options = { dataDir: join(directory, 'data'), environment: { ...counter, ...tracing } };
      cluster = resources.adopt(await startCluster(options), stopCluster);
    });

    /** Returns the calls since the last time, by service and package. */
    async function takeCalls() {
      const calls = {};
      for (const { name, pid } of (await cluster.readFile()).processes) {
        for (const [of, count] of Object.entries(await json(connectSocket(join(directory, `${pid}.sock`))))) {
          const key = `${name.replace(/-\d+$/, '')} ${of}`;
          calls[key] = (calls[key] ?? 0) + count;
        }
      }
      return calls;
    }

    async function assertAtWork(expected, request) {
      await takeCalls();
      for (let i = 0; i < times; i++) await request(i);
      const calls = await takeCalls();
      const idle = expected.filter((key) => !(calls[key] >= times));
      assert.deepEqual(idle, [], JSON.stringify(calls));
      // The gateway takes points for several requests at once.
      assert.ok(calls['gateway rate-limiter-flexible'] > 0, JSON.stringify(calls));
    }

    async function call(target, body, headers = {}) {
      const response = await fetch(cluster.gateway + target, {
        headers: { authorization: `Bearer ${cluster.tokens.operator}`, 'content-type': 'application/json', ...headers },
        ...(body && { method: 'POST', body: JSON.stringify(body) }),
      });
      const text = await response.text();
      assert.ok(response.ok && !text.includes('"errors"'), text);
    }

    test('the packages serve a REST publish, whatever its form', async () => {
      const expected = [...rest, ...node];
      await assertAtWork(expected, (i) => call(path, { body: '2 more' }, { 'idempotency-key': `order-${i}` }));
      await assertAtWork(expected, () => call('/mobile/v1/topics/orders/messages', { body: '2 more' }));
    });

    test('the packages serve a REST page', () => assertAtWork(rest, () => call(path)));

    test('the packages serve GraphQL from curl', async () => {
      await assertAtWork([...graphql, ...node], () => call('/web/graphql', { query: publish }));
      await assertAtWork(graphql, () => call('/web/graphql', { query: page }));
    });

    test('the packages serve Apollo Client', async () => {
      const apollo = resources.adopt(apolloClient(cluster), (one) => one.dispose());
      const run = async (kind, document) => assert.deepEqual((await apollo.run(kind, document, {})).codes, []);
      await assertAtWork([...graphql, ...node], () => run('mutation', publish));
      await assertAtWork(graphql, () => run('query', page));
    });

    test('the packages serve the library', async () => {
      const library = connect({ url: cluster.gateway, token: cluster.tokens.operator });
      resources.defer(() => library.close());
      await assertAtWork([...edge, ...node], () => library.publish('orders/eu', { crates: 4 }));
      await assertAtWork(edge, () => library.messages('orders/eu', { last: 5 }));
    });

    test('http-proxy-middleware forwards long polls and pages for browsers', async () => {
      const expected = [...edge, 'gateway http-proxy-middleware'];
      await assertAtWork(expected, () => call('/mobile/v1/sync?topics=orders%2Feu'));
      await assertAtWork(expected, (i) => call(`/console/?visit=${i}`));
    });
  });
}
