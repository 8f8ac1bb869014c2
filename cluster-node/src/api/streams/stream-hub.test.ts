import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, IncomingMessage, request, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import test, { type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseEventStream } from '@grapevine/bff-core/cluster-client/streams/event-stream.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { messageSchema } from '@grapevine/shared/contracts/messages/message.ts';
import { publishRequestSchema } from '@grapevine/shared/contracts/messages/publish.ts';
import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { fillWithClosedLogs } from '@grapevine/test/fixtures/nodes/closed-logs.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { openNodeStore } from '../../node/open-node-store.ts';
import { commitListeners } from './commit-listeners.fixture.ts';
import { StreamHub } from './stream-hub.ts';

async function startNode(t: TestContext): Promise<ClusterNode> {
  const node = await TestNode.start();
  t.after(() => node.stop());
  return node.service;
}

async function startHub(
  t: TestContext,
): Promise<{ hub: StreamHub; node: ClusterNode; open: (since?: string) => Promise<IncomingMessage> }> {
  // Only the tests send heartbeats: on a busy machine, others could come in between.
  t.mock.timers.enable({ apis: ['setInterval'] });
  const node = await startNode(t);
  const hub = new StreamHub(node, systemClock);
  const server = createServer((incoming, response) => {
    try {
      const since = new URL(incoming.url ?? '/', 'http://hub').searchParams.get('since');
      hub.open(response, {}, since === null ? new Map() : decodeToken(since));
    } catch (error) {
      sendProblem(incoming, response, error);
    }
  });
  const address = { name: 'hub', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 };
  const { url, stop } = await listen(server, address);
  t.after(async () => {
    hub.close();
    await stop();
  });
  const open = async (since?: string): Promise<IncomingMessage> => {
    const outgoing = request(`${url}/?${new URLSearchParams(since === undefined ? {} : { since })}`, {
      agent: false,
    }).on('error', () => {});
    outgoing.end();
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
    t.after(() => outgoing.destroy());
    return response;
  };
  return { hub, node, open };
}

test('a heartbeat sends a comment to readers', async (t) => {
  const { hub, open } = await startHub(t);
  const response = await open();
  response.setEncoding('utf8');
  const [opening] = (await once(response, 'data')) as [string];
  assert.match(opening, /^: open\n/);
  hub.beat();
  const [comment] = (await once(response, 'data')) as [string];
  assert.equal(comment, ': keep-alive\n\n');
});

test('disconnects a client that reads nothing for three heartbeats', async (t) => {
  const { hub, node, open } = await startHub(t);
  const big = { topic: 't', body: 'x'.repeat(limits.messageBodyBytes) };
  const request = publishRequestSchema.parse({ messages: Array.from({ length: 64 }, () => big) });
  await node.publish('ann', request);
  const response = await open();
  const cut = once(response, 'error');
  let beats = 0;
  await until(async () => {
    // Let the sockets accept what they can, so that the stream's buffer fills up first.
    for (let turn = 0; turn < 20; turn++) await nextTurn();
    hub.beat();
    beats += 1;
    return hub.size === 0;
  });
  assert.ok(beats >= 3, `${beats} beats`);
  response.resume();
  await cut;
});

test('a disconnected client can read the reason, and resumes from its last token without loss', async (t) => {
  const { hub, node, open } = await startHub(t);
  const big = { topic: 't', body: 'x'.repeat(limits.messageBodyBytes) };
  const request = publishRequestSchema.parse({ messages: Array.from({ length: 64 }, () => big) });
  const { results } = await node.publish('ann', request);
  const response = await open();
  const since = t.mock.method(node.views, 'since').mock;
  // The stream's buffer is full at three heartbeats, and the store is not read in between.
  for (let [beats, reads] = [0, -1]; beats < 3; hub.beat()) {
    for (let turn = 0; turn < 200; turn++) await nextTurn();
    beats = since.callCount() === reads ? beats + 1 : 1;
    reads = since.callCount();
  }
  const seen: string[] = [];
  let last = { event: '', data: '', id: '' };
  for await (const event of parseEventStream(response)) {
    if (event.event === 'message') seen.push(messageSchema.parse(JSON.parse(event.data)).id);
    last = event;
  }
  assert.deepEqual([last.event, JSON.parse(last.data)], ['cut', { reason: 'slow-reader' }]);
  assert.ok(seen.length < results.length, 'the stream ended before the last event');
  for await (const event of parseEventStream(await open(last.id))) {
    if (event.event === 'message') seen.push(messageSchema.parse(JSON.parse(event.data)).id);
    if (seen.length === results.length) break;
  }
  assert.deepEqual(
    seen,
    results.map(({ id }) => id),
  );
});

test('limits the number of streams of a node', async (t) => {
  const node = await startNode(t);
  const hub = new StreamHub(node, systemClock, 1_000);
  t.after(() => hub.close());
  const responses = Array.from({ length: 1_000 }, unconnected);
  for (const response of responses) hub.open(response, {}, new Map());
  assert.throws(
    () => hub.open(unconnected(), {}, new Map()),
    (error) => error instanceof GrapevineError && error.code === 'OVERLOADED' && error.retryAfterSeconds === 1,
  );
  const [first] = responses;
  assert.ok(first !== undefined);
  first.destroy();
  await once(first, 'close');
  hub.open(unconnected(), {}, new Map());
  assert.equal(hub.size, 1_000);
});

test('a closed hub no longer listens for commits', async (t) => {
  const node = await startNode(t);
  const listeners = commitListeners(t);
  const hub = new StreamHub(node, systemClock);
  assert.equal(listeners.size, 1);
  hub.close();
  assert.equal(listeners.size, 0);
});

/** Returns a response whose socket is not connected. This saves a thousand connections. */
function unconnected(): ServerResponse {
  return new ServerResponse(new IncomingMessage(new Socket()));
}

test('a publish makes no reads for the streams of other topics', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const node = await startNode(t);
  const hub = new StreamHub(node, systemClock);
  t.after(() => hub.close());
  const since = t.mock.method(node.views, 'since').mock;
  for (let i = 0; i < 50; i++) hub.open(unconnected(), { topic: `t${i}` }, new Map());
  await until(() => since.callCount() === 50);
  await node.publish('ann', publishRequestSchema.parse({ messages: [{ topic: 't7', body: 'x' }] }));
  await until(() => since.callCount() > 50);
  assert.equal(since.callCount(), 51);
});

test('a stream ends if its next message is in an archive that the configuration no longer names', async (t) => {
  const { hub, node, open } = await startHub(t);
  await node.publish('ann', publishRequestSchema.parse({ messages: [{ topic: 't', body: 'x' }] }));
  const found = node.views.since(new Map(), new Set(), 1);
  const items = found.items.map(({ id, entry: { body, ...entry } }) => ({ id, entry: { ...entry, bodyLength: 1 } }));
  t.mock.method(node.views, 'since', () => ({ ...found, items }));
  await once((await open()).resume(), 'end');
  assert.equal(hub.size, 0);
});

test('a stream ends if its forged token has no room for the log of a new node', async (t) => {
  const { hub, node, open } = await startHub(t);
  const origins = Array.from({ length: limits.tokenOrigins }, (_, i) => i.toString(16).padStart(32, '0'));
  const response = unconnected();
  hub.open(response, {}, new Map(origins.map((origin) => [origin, 1])));
  const other = await open();
  await node.publish('ann', publishRequestSchema.parse({ messages: [{ topic: 't', body: 'x' }] }));
  await until(() => response.writableEnded);
  assert.equal((await parseEventStream(other).next()).value.event, 'message');
});

test('a stream whose pages all end early passes more closed logs than a token can name', async (t) => {
  const logs = limits.tokenOrigins + 10;
  await using directory = await temporaryFolder();
  await fillWithClosedLogs(directory.path, logs);
  await using opened = new AsyncDisposableStack();
  const { views } = opened.adopt(await openNodeStore(directory.path), (store) => store.close());
  // Each fetch from the archive brings the next 300 messages.
  let fetched = 0;
  const bodies = {
    ready: (item) => (fetched-- > 0 ? item : undefined),
    complete: async () => {
      fetched = 300;
    },
  };
  const hub = opened.adopt(new StreamHub({ views, bodies, onCommit: () => () => {} }, systemClock), (one) =>
    one.close(),
  );
  const response = unconnected();
  let messages = 0;
  t.mock.method(response, 'write', (text) => {
    messages += text.split('event: message').length - 1;
  });
  hub.open(response, {}, new Map());
  await until(() => messages >= 2 * logs || response.writableEnded);
  assert.equal(messages, 2 * logs);
});
