import assert from 'node:assert/strict';
import { connect } from 'node:http2';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { create } from '@bufbuild/protobuf';
import { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { timeLeftHeader } from '@grapevine/shared/contracts/headers.ts';
import { covers, decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { PublishStreamRequestSchema } from '../generated/grapevine/v1/messages_pb.ts';
import { type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';
import { publishStream } from './publish-stream.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest();
});
after(() => service.stop());

/** A request stream that a test fills step by step. */
class Outgoing {
  readonly #waiting = [];
  #wake = () => {};
  #isOver = false;
  sent = 0;

  send(...messages) {
    this.#waiting.push(...messages.map((message) => ({ message })));
    this.#wake();
  }

  end() {
    this.#isOver = true;
    this.#wake();
  }

  async *[Symbol.asyncIterator]() {
    for (;;) {
      for (const request of this.#waiting.splice(0)) {
        yield request;
        this.sent++;
      }
      if (this.#isOver) return;
      if (this.#waiting.length === 0) await new Promise((resolve) => (this.#wake = resolve));
    }
  }
}

async function* requestsOf(messages) {
  for (const message of messages) yield { message };
}

const numbered = (topic, count) => Array.from({ length: count }, (_, i) => ({ topic, body: String(i) }));

async function bodiesIn(topic) {
  const bodies = [];
  const messages = service.messages();
  for (let after = ''; ;) {
    const page = await messages.list({ topic, limit: 100, after });
    bodies.push(...page.messages.map(({ body }) => body));
    if (page.next === '') return bodies;
    after = page.next;
  }
}

for (const protocol of ['gRPC', 'connect over HTTP/2'] as const) {
  test(`a stream stores messages in order, with one response for each (${protocol})`, async () => {
    const topic = `stream/${protocol.length}`;
    const drafts = numbered(topic, 300);
    const ids = [];
    let consistencyToken = '';
    for await (const { result } of service.messages(protocol).publishStream(requestsOf(drafts))) {
      assert.equal(result.case, 'published');
      ids.push(result.value.id);
      ({ consistencyToken } = result.value);
    }
    assert.equal(new Set(ids).size, drafts.length);
    const { messages } = await service.messages().list({ topic, before: 'end', limit: 1, consistencyToken });
    assert.equal(messages[0].id, ids.at(-1));
    assert.deepEqual(
      await bodiesIn(topic),
      drafts.map(({ body }) => body),
    );
  });
}

test("a stream stores messages after the gateway's deadline for its begin", async () => {
  const options = { headers: { [timeLeftHeader]: '0' } };
  const responses = service.messages('gRPC').publishStream(requestsOf(numbered('late', 2)), options);
  const results = await Array.fromAsync(responses, ({ result }) => result.value.code ?? result.case);
  assert.deepEqual(results, ['published', 'published']);
});

test('an invalid message gets an error in its place, and the stream continues', async () => {
  const limited = { scopes: ['messages:write:open/*', 'messages:read'] } as const;
  const drafts = ['open/a', 'not a topic', 'secret/b', 'open/c'].map((topic) => ({ topic, body: 'x' }));
  const results = [];
  for await (const { result } of service.messages('gRPC', limited).publishStream(requestsOf(drafts))) {
    results.push(result.case === 'error' ? result.value.code : result.case);
  }
  assert.deepEqual(results, ['published', 'INVALID_TOPIC', 'FORBIDDEN', 'published']);
});

test('the messages around a refused one are sent again in order, one request at a time', async (t) => {
  const topic = 'refusals';
  const { publish } = ClusterClient.prototype;
  let [running, mostRunning] = [0, 0];
  t.mock.method(ClusterClient.prototype, 'publish', function (...args) {
    mostRunning = Math.max(mostRunning, ++running);
    return publish.apply(this, args).finally(() => running--);
  });
  const drafts = numbered(topic, 60).map((draft, i) => (i % 20 === 9 ? { ...draft, topic: 'secret' } : draft));
  const client = service.messages('gRPC', { scopes: [`messages:write:${topic}`] });
  const results = await Array.fromAsync(client.publishStream(requestsOf(drafts)), ({ result }) => result.case);
  assert.deepEqual(
    results,
    drafts.map((draft) => (draft.topic === topic ? 'published' : 'error')),
  );
  assert.equal(mostRunning, 1);
  assert.deepEqual(
    await bodiesIn(topic),
    drafts.filter((draft) => draft.topic === topic).map(({ body }) => body),
  );
});

test('a client that sends faster than the cluster stores is slowed down, and continues when it can', async () => {
  const topic = 'slow';
  const nodes = service.nodeCluster.nodes;
  for (const node of nodes) node.failure = new GrapevineError('OVERLOADED', 'busy');
  const outgoing = new Outgoing();
  const body = 'x'.repeat(10_000);
  const count = 1_000;
  outgoing.send(...Array.from({ length: count }, () => ({ topic, body })));
  outgoing.end();
  const responses = service.messages('gRPC').publishStream(outgoing)[Symbol.asyncIterator]();
  const first = responses.next();
  await until(() => nodes.some(({ requests }) => requests.some(({ url }) => url === '/v1/publishes')));
  assert.ok(outgoing.sent < count / 2, `${outgoing.sent} messages were accepted`);
  for (const node of nodes) node.failure = undefined;
  assert.equal((await first).value.result.case, 'published');
  let received = 1;
  for (;;) {
    const { done, value } = await responses.next();
    if (done) break;
    assert.equal(value.result.case, 'published');
    received++;
  }
  assert.equal(received, count);
});

test('headers count towards the size of a request to a node', async (t) => {
  const lengths = [];
  const ports = { clock: service.clock, closing: new AbortController().signal, cluster: service.client };
  t.mock.method(service.client, 'publish', async (_caller, { messages }) => {
    lengths.push(JSON.stringify(messages).length);
    await turn();
    return { results: messages.map(() => ({ seq: 0 })), token: '' };
  });
  const headers = Object.fromEntries(Array.from({ length: 32 }, (_, i) => [`h${i}`, 'x'.repeat(1_024)]));
  const request = create(PublishStreamRequestSchema, { message: { topic: 'a', headers } });
  const responses = await Array.fromAsync(publishStream(ports, { identity: {} }, Array(64).fill(request)));
  assert.equal(responses.length, 64);
  assert.ok(Math.max(...lengths) < 300_000, `requests of ${lengths} characters`);
});

test('with idempotency keys, messages are stored once although the client sends those without a response again', async () => {
  const topic = 'again';
  const drafts = numbered(topic, 300).map((draft) => ({ ...draft, idempotencyKey: `again-${draft.body}` }));
  const aborter = new AbortController();
  let acknowledged = 0;
  await assert.rejects(async () => {
    const responses = service.messages('gRPC').publishStream(requestsOf(drafts), { signal: aborter.signal });
    for await (const { result } of responses) {
      assert.equal(result.case, 'published');
      if (++acknowledged === 100) aborter.abort();
    }
  });
  const rest = drafts.slice(acknowledged);
  for await (const { result } of service.messages('gRPC').publishStream(requestsOf(rest))) {
    assert.equal(result.case, 'published');
    acknowledged++;
  }
  assert.equal(acknowledged, drafts.length);
  const bodies = await bodiesIn(topic);
  assert.deepEqual(
    [bodies.length, new Set(bodies).size],
    [drafts.length, drafts.length],
    'nothing is missing, and nothing stored twice',
  );
});

for (const protocol of ['connect', 'gRPC-Web', 'gRPC'] as const) {
  test(`a subscription continues with its last token after it was cancelled (${protocol})`, async () => {
    const topic = `news/${protocol}`;
    const messages = service.messages(protocol);
    const publish = (body) => messages.publish({ message: { topic, body } });
    const stream = messages.subscribe({ topic })[Symbol.asyncIterator]();
    const { value: start } = await stream.next();
    assert.equal(start.message, undefined, 'it begins with a heartbeat');
    await publish('one');
    const first = await nextMessage(stream);
    assert.equal(first.message.body, 'one');
    const { value: heartbeat } = await stream.next();
    assert.deepEqual([heartbeat.message, heartbeat.consistencyToken], [undefined, first.consistencyToken]);
    await stream.return();
    await publish('two');
    const resumed = messages.subscribe({ topic, since: first.consistencyToken })[Symbol.asyncIterator]();
    assert.equal((await nextMessage(resumed)).message.body, 'two');
    await resumed.return();
  });
}

test('a subscription takes patterns, a list and a filter, within the permissions, and its heartbeats cover what it skips', async () => {
  const messages = service.messages('gRPC', { scopes: ['messages:read:rooms/open/*', 'messages:read:hall'] });
  const filter = { headers: { kind: 'text' } };
  const publish = (topic, kind) => service.messages().publish({ message: { topic, body: topic, headers: { kind } } });
  const stream = messages.subscribe({ topic: 'rooms/*', topics: ['hall'], filter })[Symbol.asyncIterator]();
  await stream.next();
  await publish('rooms/closed/1', 'text');
  await publish('rooms/open/1', 'image');
  for (const topic of ['rooms/open/2', 'hall']) {
    await publish(topic, 'text');
    assert.equal((await nextMessage(stream)).message.body, topic);
  }
  const skipped = decodeToken((await publish('hall', 'image')).published.consistencyToken);
  for (let isCovered = false; !isCovered;) {
    const { value } = await stream.next();
    assert.equal(value.message, undefined);
    isCovered = covers(decodeToken(value.consistencyToken), skipped);
  }
  await stream.return();
  const refused = messages.subscribe({ topics: ['hall'], filter: { key: '' } })[Symbol.asyncIterator]();
  await assert.rejects(refused.next(), /\[invalid_argument\] filter: key/);
});

async function nextMessage(stream) {
  for (;;) {
    const { value, done } = await stream.next();
    assert.ok(!done, 'the stream has ended');
    if (value.message !== undefined) return value;
  }
}

test('a subscriber that does not read gets SLOW_READER', async (t) => {
  // The shared service may still have streams of other tests. The limit is also the time to read the error, which a
  // busy machine needs.
  const own = await startServiceUnderTest(3, { slowReaderMs: 10_000 });
  t.after(() => own.stop());
  const topic = 'flood';
  const { consistencyToken: since } = await own.messages().list({ topic });
  const body = 'x'.repeat(100_000);
  for (let i = 0; i < 10; i++) await own.messages().publish({ message: { topic, body } });
  // The clients of the library read ahead. This one does not read at all, so the flow control of HTTP/2 stops the
  // service.
  const session = connect(own.url);
  try {
    const request = Buffer.from(JSON.stringify({ topic, since }));
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(request.length, 1);
    const stream = session.request({
      ':method': 'POST',
      ':path': '/grapevine.v1.Messages/Subscribe',
      'content-type': 'application/connect+json',
      ...own.identity(),
    });
    stream.end(Buffer.concat([prefix, request]));
    const openStreams = () => own.nodeCluster.nodes.reduce((sum, { openStreams }) => sum + openStreams, 0);
    await until(() => openStreams() > 0);
    await until(() => openStreams() === 0);
    const [last] = /\{"error":.*/.exec(await text(stream)) ?? [''];
    const { error } = JSON.parse(last);
    assert.deepEqual([error.code, error.details[0].debug.code], ['aborted', 'SLOW_READER']);
  } finally {
    session.destroy();
  }
});

test('when the service stops, streams end with an error that says how to continue', async () => {
  const stopping = await startServiceUnderTest(1);
  try {
    const messages = stopping.messages('gRPC');
    const subscription = messages.subscribe({ topic: 'a' })[Symbol.asyncIterator]();
    await subscription.next();
    const outgoing = new Outgoing();
    const publishing = messages.publishStream(outgoing)[Symbol.asyncIterator]();
    outgoing.send({ topic: 'a', body: '1' });
    assert.equal((await publishing.next()).value.result.case, 'published');
    assert.equal((await nextMessage(subscription)).message.body, '1');
    stopping.close();
    await assert.rejects(async () => {
      for (;;) if ((await subscription.next()).done) return;
    }, /\[unavailable\] .*Subscribe again/);
    await assert.rejects(publishing.next(), /\[unavailable\] .*Open the stream again/);
  } finally {
    await stopping.stop();
  }
});
