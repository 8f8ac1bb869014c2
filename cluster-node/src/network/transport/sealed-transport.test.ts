import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { keyRingOf } from '../wire/key-ring.fixture.ts';
import type { Nudge } from '../wire/messages.ts';
import { Opener, Sealer } from '../wire/seal.ts';
import { MemoryNetwork } from './memory-transport.fixture.ts';
import { type MessageListener, SealedTransport } from './sealed-transport.ts';

const ring = keyRingOf([new Uint8Array(32).fill(1)]);
const [a, b] = ['0a'.repeat(16), '0b'.repeat(16)];
const nudge: Nudge = { type: 'nudge', heads: [{ origin: a, size: 3 }] };
const bootEpoch = 1_700_000_000_000;

function fixture() {
  const network = new MemoryNetwork();
  const sealerOf = (sender: string): Sealer => new Sealer({ key: ring.sealing, sender, bootEpoch });
  const node = (host: string, origin: string): SealedTransport =>
    new SealedTransport({
      transport: network.open({ host, port: 1 }),
      sealer: sealerOf(origin),
      opener: new Opener(ring, origin),
      maxDatagramBytes: 1_400,
    });
  return { network, sealerOf, a: node('a', a), b: node('b', b) };
}

function listenTo(node: SealedTransport): Parameters<MessageListener>[] {
  const received: Parameters<MessageListener>[] = [];
  node.onMessage((...arrival) => received.push(arrival));
  return received;
}

test('a message arrives with its sender and source address, and both nodes count it', async () => {
  const nodes = fixture();
  const received = listenTo(nodes.b);
  nodes.a.send(nodes.b.address, nudge);
  nodes.a.send(nodes.b.address, nudge);
  await setImmediate();
  assert.deepEqual(received[0], [nudge, a, nodes.a.address]);
  assert.deepEqual(nodes.a.counts, { sent: { nudge: 2 }, received: {}, dropped: {}, oversized: {} });
  assert.deepEqual(nodes.b.counts, { sent: {}, received: { nudge: 2 }, dropped: {}, oversized: {} });
});

test('invalid datagrams are dropped without a response and counted by reason', async () => {
  const { network, sealerOf, b: node } = fixture();
  const received = listenTo(node);
  const stranger = network.open({ host: 'stranger', port: 1 });
  stranger.onDatagram(() => assert.fail('a response was sent'));
  const sealed = sealerOf('0c'.repeat(16)).seal(Uint8Array.of(3, 9));
  const invalid = [Uint8Array.of(), Uint8Array.of(0), Uint8Array.of(9), sealed, sealed, sealed.with(40, 0).with(41, 0)];
  for (const datagram of invalid) stranger.send(node.address, datagram);
  await setImmediate();
  await setImmediate();
  assert.deepEqual(received, []);
  assert.deepEqual(node.counts.dropped, {
    'too-short': 1,
    'wrong-mode': 1,
    'unknown-version': 1,
    undecodable: 1,
    replayed: 2,
  });
});

test('a message that is too large for a datagram is counted and not sent', async () => {
  const nodes = fixture();
  const received = listenTo(nodes.b);
  const nudgeOf = (origins: number): Nudge => ({
    type: 'nudge',
    heads: Array.from({ length: origins }, (_, i) => ({ origin: (i + 1).toString(16).padStart(32, '0'), size: 1 })),
  });
  for (const origins of [61, 60, 61]) nodes.a.send(nodes.b.address, nudgeOf(origins));
  await setImmediate();
  assert.deepEqual(
    received.map(([message]) => message),
    [nudgeOf(60)],
  );
  assert.deepEqual(nodes.a.counts, { sent: { nudge: 1 }, received: {}, dropped: {}, oversized: { nudge: 2 } });
});

test('nothing is sent after close', async () => {
  const nodes = fixture();
  const received = listenTo(nodes.b);
  await nodes.a.close();
  nodes.a.send(nodes.b.address, nudge);
  await setImmediate();
  assert.deepEqual(received, []);
});

test('a request for news that returns to its sender is reported, but not a datagram that only claims so', async () => {
  const { network, sealerOf, a: node } = fixture();
  const received = listenTo(node);
  const returned: number[] = [];
  node.onOwnRequest((requestId) => returned.push(requestId));
  const about = { range: { from: a, to: a }, vector: [], root: new Uint8Array(32), partials: [], members: [] };
  node.send({ host: 'away', port: 1 }, { type: 'pull-request', requestId: 6, budget: 0, ...about });
  node.send(node.address, { type: 'pull-request', requestId: 7, budget: 0, ...about });
  network.open({ host: 'stranger', port: 1 }).send(node.address, sealerOf(a).seal(Uint8Array.of(3, 9)));
  await setImmediate();
  assert.deepEqual([returned, received, node.counts.dropped], [[7], [], { own: 2 }]);
});
