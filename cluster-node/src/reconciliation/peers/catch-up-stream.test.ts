/** Streams over real sockets: from a node's HTTP API, and from misbehaving peers. */

import assert from 'node:assert/strict';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { peerAccess } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { TestNode } from '@grapevine/test/fixtures/nodes/test-node.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { AheadVerifier } from '../../network/crypto/ahead-verifier.ts';
import { encodeFrames } from '../../network/wire/segment-frames.ts';
import type { ReplicaEvent } from '../../replication/core/events.ts';
import { record } from '../../replication/core/members/member.fixture.ts';
import { CatchUpStream } from './catch-up-stream.ts';
import { PeerClient } from './peer-client.ts';

/** Two of these messages fill a chunk. */
const draft = { topic: 't', body: 'x'.repeat(200 * 1024) };
const origin = '0a'.repeat(16);

/** Starts a node with `count` large messages, one in each segment. */
async function nodeWith(count: number): Promise<TestNode> {
  const node = await TestNode.start();
  for (let i = 0; i < count; i++) await node.publish({ messages: [draft] });
  return node;
}

class Receiver {
  readonly events: ReplicaEvent[] = [];
  readonly stream: CatchUpStream;
  readonly lines: readonly string[];

  constructor(t: TestContext, url: string, origins: readonly string[] = [origin]) {
    const { hostname: host, port } = new URL(url);
    const peer = record(1, { http: { host, port: Number(port) } });
    const { log, lines } = recordingLog();
    this.lines = lines;
    this.stream = new CatchUpStream(
      { type: 'catch-up', stream: 7, peer, origins, since: new Map() },
      {
        source: (_peer, request, signal) =>
          new PeerClient({ name: 'node-1', http: url }, peerAccess, signal).segments(request),
        verifier: new AheadVerifier(),
        logger: log,
        step: (event) => this.events.push(event),
      },
    );
    t.after(() => this.stream.end());
  }

  get received(): number[] {
    return this.events.flatMap((event) =>
      event.type === 'streamed' ? event.segments.map(({ firstSeq }) => firstSeq) : [],
    );
  }

  get ending(): boolean | undefined {
    const last = this.events.at(-1);
    return last?.type === 'stream-ended' ? last.isComplete : undefined;
  }
}

async function openStreams(node: TestNode): Promise<number> {
  const { text } = await node.send('/metrics', {});
  return Number(/^grapevine_node_segment_streams\{.*\} (\d+)$/m.exec(text)?.[1]);
}

test('delivers the segments in order, each chunk only after `next`', async (t) => {
  await using node = await nodeWith(9);
  const receiver = new Receiver(t, node.url, [node.service.origin]);
  for (let chunks = 1; chunks <= 4; chunks++) {
    await until(() => receiver.events.length === chunks);
    for (let turn = 0; turn < 50; turn++) await nextTurn();
    assert.equal(receiver.events.length, chunks, 'no chunk arrives before it is requested');
    receiver.stream.next();
  }
  await until(() => receiver.ending === true);
  assert.deepEqual(receiver.received, [0, 1, 2, 3, 4, 5, 6, 7, 8]);
  for (const event of receiver.events) assert.ok(event.type !== 'streamed' || event.stream === 7);
});

test('closes the connection after `end` and sends no more events', async (t) => {
  await using node = await nodeWith(60);
  const receiver = new Receiver(t, node.url, [node.service.origin]);
  await until(() => receiver.events.length === 1);
  assert.equal(await openStreams(node), 1);
  receiver.stream.end();
  await until(async () => (await openStreams(node)) === 0);
  receiver.stream.next();
  for (let turn = 0; turn < 50; turn++) await nextTurn();
  assert.equal(receiver.events.length, 1);
});

test('a peer that stops early ends the stream; the segments received before are kept', async (t) => {
  const node = await nodeWith(60);
  const receiver = new Receiver(t, node.url, [node.service.origin]);
  await until(() => receiver.events.length === 1);
  await node.stop();
  receiver.stream.next();
  await until(() => {
    receiver.stream.next();
    return receiver.ending === false;
  });
  const { received } = receiver;
  assert.ok(received.length >= 2 && received.length < 60);
  assert.deepEqual(received, [...received.keys()]);
  assert.match(receiver.lines.join(), /a catch-up was interrupted/);
});

async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const misbehaving: Record<string, RequestListener> = {
  'responds that it is busy': (_request, response) => response.writeHead(503).end(),
  'sends frames without segments': (_request, response) => response.end(encodeFrames([new Uint8Array(300)])),
  'sends no frames': (_request, response) => response.end('x'.repeat(1_000)),
  'closes the connection immediately': (request) => request.socket.destroy(),
};
for (const [what, listener] of Object.entries(misbehaving)) {
  test(`a peer that ${what} ends the stream`, async (t) => {
    const receiver = new Receiver(t, await serve(t, listener));
    await until(() => receiver.ending === false);
    assert.equal(receiver.events.length, 1);
  });
}

test('the connection to a peer that never responds is closed after `end`', async (t) => {
  let gone = false;
  const url = await serve(t, (request) => {
    request.once('close', () => {
      gone = true;
    });
  });
  const receiver = new Receiver(t, url);
  for (let turn = 0; turn < 50; turn++) await nextTurn();
  receiver.stream.end();
  await until(() => gone);
  assert.deepEqual(receiver.events, []);
});
