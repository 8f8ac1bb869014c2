/** Calls through the gateway, as a service makes them, while parts of the cluster are restarted. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setInterval as ticks } from 'node:timers/promises';
import { Code, ConnectError, createClient } from '@connectrpc/connect';
import { createConnectTransport, createGrpcTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { Cluster as ClusterService, Verdict } from '@grapevine/bff-service/generated/grapevine/v1/cluster_pb.ts';
import { ErrorDetailSchema } from '@grapevine/bff-service/generated/grapevine/v1/error_pb.ts';
import { Messages } from '@grapevine/bff-service/generated/grapevine/v1/messages_pb.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 3 }), stopCluster);
});

function transports() {
  const interceptors = [
    (next) => (request) => {
      request.header.set('authorization', `Bearer ${cluster.tokens.operator}`);
      return next(request);
    },
  ];
  const baseUrl = cluster.gateway;
  return {
    gRPC: createGrpcTransport({ baseUrl, interceptors }),
    'gRPC-Web': createGrpcWebTransport({ baseUrl, interceptors, httpVersion: '1.1' }),
    Connect: createConnectTransport({ baseUrl, interceptors, httpVersion: '1.1' }),
  };
}

test('every protocol publishes, reads, subscribes, and gets errors with details', async () => {
  for (const [protocol, transport] of Object.entries(transports())) {
    const messages = createClient(Messages, transport);
    const topic = `calls/${protocol}`;
    const subscription = messages.subscribe({ topic })[Symbol.asyncIterator]();
    await subscription.next();
    const { published } = await messages.publish({ message: { topic, body: 'hello' }, acks: 2 });
    assert.ok(published.heldBy >= 2);
    const { id, consistencyToken } = published;
    assert.equal((await messages.get({ id, consistencyToken })).message.body, 'hello');
    assert.equal((await messages.list({ topic, consistencyToken })).messages[0].id, id);
    const received = await until(
      'the subscriber has the message',
      async () => (await subscription.next()).value.message,
    );
    assert.equal(received.id, id);
    await subscription.return();
    const invalid = await messages.publish({ message: { topic: 'a b', body: '' } }).catch(ConnectError.from);
    const [detail] = invalid.findDetails(ErrorDetailSchema);
    assert.deepEqual([Code[invalid.code], detail.code], ['InvalidArgument', 'INVALID_TOPIC']);
    // No cluster has this many nodes, so the call takes as long as the client allows.
    const tooLate = messages.publish({ message: { topic, body: '' }, acks: 64, timeoutMs: 30_000 }, { timeoutMs: 200 });
    assert.equal(Code[(await tooLate.catch(ConnectError.from)).code], 'DeadlineExceeded');
  }
});

/** Node's HTTP/2 client reports calls as cancelled if their connection closes. */
const isInterruption = (error) =>
  [Code.Unavailable, Code.Aborted, Code.Canceled].includes(ConnectError.from(error).code);

test('a stream loses and repeats nothing while its node, the service and the gateway are restarted', async (t) => {
  const { gRPC: transport } = transports();
  const messages = createClient(Messages, transport);
  const topic = 'restarts';
  const abort = new AbortController();
  // Without a cluster, the loops below would never end.
  t.after(() => abort.abort());
  let isOver = false;
  let created = 0;
  const acknowledged = new Set();
  let lastOrigin = '';
  /** Messages to send, and those that were sent on the current stream and have no response yet. */
  let unsent = [];
  const sent = [];

  /** Requests for one stream, until `stream` is aborted: a later one then sends the messages. */
  async function* requests(stream) {
    for await (const _ of ticks(5)) {
      if (stream.aborted || (isOver && unsent.length === 0)) return;
      if (!isOver) unsent.push({ topic, body: String(created), idempotencyKey: `restart-${created++}` });
      while (unsent.length > 0) {
        const message = unsent.shift();
        sent.push(message);
        yield { message };
        if (stream.aborted) return;
      }
    }
  }
  const publish = async () => {
    while (!abort.signal.aborted && (!isOver || unsent.length > 0)) {
      const stream = new AbortController();
      try {
        for await (const { result } of messages.publishStream(requests(stream.signal))) {
          const message = sent.shift();
          if (result.case === 'published') {
            acknowledged.add(message.body);
            lastOrigin = result.value.origin;
          } else {
            assert.ok(result.value.retryable, result.value.code);
            unsent.push(message);
          }
        }
      } catch (error) {
        assert.ok(isInterruption(error), String(error));
      }
      stream.abort();
      unsent = [...sent.splice(0), ...unsent];
    }
  };
  const received = [];
  const receive = async () => {
    let { consistencyToken: since } = await messages.list({ topic });
    while (!abort.signal.aborted) {
      try {
        for await (const response of messages.subscribe({ topic, since }, { signal: abort.signal })) {
          if (response.message !== undefined) received.push(response.message.body);
          since = response.consistencyToken;
        }
      } catch (error) {
        assert.ok(isInterruption(error), String(error));
      }
    }
  };
  const receiving = receive();
  const publishing = publish();
  await until('messages are stored', () => acknowledged.size > 10);
  const consistency = () => createClient(ClusterService, transport).consistency({});
  const { nodes } = await consistency();
  const { name } = nodes.find(({ origin }) => origin === lastOrigin);
  for (const restarted of [name, 'bff-service', 'gateway']) {
    await cluster.killAndAwait(restarted);
    const before = acknowledged.size;
    await until(`the stream continues after ${restarted}`, () => acknowledged.size > before + 10);
  }
  isOver = true;
  await publishing;
  await until('the subscriber has everything', () => new Set(received).size === created);
  abort.abort();
  await receiving;
  assert.equal(acknowledged.size, created);
  assert.deepEqual(new Set(received), acknowledged);
  await until('all nodes agree', async () => (await consistency()).verdict === Verdict.EQUAL);
  const stored = [];
  for (let after = ''; ;) {
    const page = await messages.list({ topic, limit: 100, after });
    stored.push(...page.messages.map(({ body }) => body));
    if (page.next === '') break;
    after = page.next;
  }
  assert.deepEqual(stored.toSorted(), [...acknowledged].sort(), 'each message is stored once');
});
