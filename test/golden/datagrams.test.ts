/**
 * The exact bytes of datagrams. A failure here means that nodes of this version and of the one before it do not
 * understand each other any more: raise the version byte, or take the change back.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { CleartextOpener, CleartextSealer } from '@grapevine/cluster-node/network/wire/cleartext.ts';
import { attestedMsIn, decodeMessage, encodeMessage } from '@grapevine/cluster-node/network/wire/codec.ts';
import { keyRingOf } from '@grapevine/cluster-node/network/wire/key-ring.fixture.ts';
import { everyOrigin, type NodeMessage } from '@grapevine/cluster-node/network/wire/messages.ts';
import { Opener, Sealer } from '@grapevine/cluster-node/network/wire/seal.ts';
import { encodeFrames, FrameDecoder } from '@grapevine/cluster-node/network/wire/segment-frames.ts';
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { z } from 'zod';

const hex = z.string().regex(/^([0-9a-f]{2})+$/);
const golden = z
  .strictObject({ messages: z.record(z.string(), hex), sealed: z.record(z.string(), hex), plain: hex })
  .parse(JSON.parse(readFileSync(new URL('datagrams.json', import.meta.url), 'utf8')));

const a = '000102030405060708090a0b0c0d0e0f';
const b = '101112131415161718191a1b1c1d1e1f';

const messages: Record<string, NodeMessage> = {
  'pull-request': {
    type: 'pull-request',
    requestId: 0x01020304,
    budget: 65_536,
    range: everyOrigin,
    vector: [
      { origin: a, size: 0 },
      { origin: b, size: 0x0a0b0c0d0e0f },
    ],
    root: new Uint8Array(32).fill(0xaa),
    partials: [{ origin: b, firstSeq: 256, fragmentBytes: 1_304, have: Uint8Array.of(0b1010_0000, 0b0000_0001) }],
    members: [
      {
        name: 'node-1',
        origin: a,
        bootEpoch: 0x018b_cfe5_6800,
        incarnation: 2,
        heartbeat: 77,
        state: 'alive',
        versions: { lowest: 1, highest: 2 },
        udp: { host: '127.0.0.1', port: 7_201 },
        http: { host: '::1', port: 7_101 },
        tls: true,
        catchingUp: true,
      },
    ],
  },
  'pull-response': {
    type: 'pull-response',
    requestId: 0x01020304,
    index: 0,
    count: 2,
    more: true,
    vector: [{ origin: b, size: 9 }],
    pieces: [
      { kind: 'segment', bytes: Uint8Array.of(0xde, 0xad) },
      {
        kind: 'fragment',
        origin: b,
        firstSeq: 8,
        segmentBytes: 905,
        fragmentBytes: 452,
        offset: 452,
        bytes: new Uint8Array(452).fill(0xbb),
      },
    ],
    members: [],
  },
  nudge: { type: 'nudge', heads: [{ origin: a, size: 3 }] },
  push: {
    type: 'push',
    isAwaited: true,
    heads: [{ origin: a, size: 3 }],
    segments: [Uint8Array.of(0xde, 0xad), Uint8Array.of(0xbe)],
  },
  'members-request': { type: 'members-request', requestId: 0x01020304, from: b, sums: [0, 0xfffe_fdfc] },
  'members-response': {
    type: 'members-response',
    requestId: 0x01020304,
    next: b,
    members: [
      {
        name: 'node-2',
        origin: a,
        bootEpoch: 0x018b_cfe5_6800,
        incarnation: 0,
        heartbeat: 78,
        state: 'left',
        versions: { lowest: 1, highest: 1 },
        udp: { host: '127.0.0.1', port: 7_202 },
        http: { host: '127.0.0.1', port: 7_102 },
        tls: false,
        catchingUp: false,
      },
    ],
  },
};

const ring = keyRingOf([Uint8Array.from({ length: 32 }, (_, i) => i)]);
const bootEpoch = 0x018b_cfe5_6800;

for (const [name, message] of Object.entries(messages)) {
  // The recorded bytes have the first version with this type. Version 3 differs only in that byte.
  const encoded = encodeMessage(message, message.type === 'push' ? 2 : 1);

  test(`the bytes of a ${name}`, () => {
    const bytes = fromHex(golden.messages[name] ?? '');
    assert.equal(toHex(encoded), toHex(bytes));
    assert.deepEqual(decodeMessage(bytes.with(0, 3)), message);
  });

  test(`the bytes of a sealed ${name}: key 00..1f, epoch 018bcfe56800, counter 5`, () => {
    const bytes = fromHex(golden.sealed[name] ?? '');
    const sealer = new Sealer({ key: ring.sealing, sender: a, bootEpoch, firstCounter: 5 });
    assert.equal(toHex(sealer.seal(encoded)), toHex(bytes));
    assert.deepEqual(new Opener(ring, b).open(bytes), { sender: a, plaintext: encoded });
  });
}

test('in version 4, a nudge and a push have the recognized slots, and all end with the attested time', () => {
  for (const [name, message] of Object.entries(messages)) {
    const isEndorsing = message.type === 'nudge' || message.type === 'push';
    const encoded = encodeMessage(
      isEndorsing ? { ...message, recognizedSlots: 0x8000_0000_0000_0102n } : message,
      4,
      bootEpoch,
    );
    assert.equal(
      toHex(encoded),
      `04${golden.messages[name].slice(2)}${isEndorsing ? '8000000000000102' : ''}018bcfe56800`,
      name,
    );
    assert.equal(attestedMsIn(encoded), bootEpoch);
    assert.equal(attestedMsIn(encodeMessage(message, 3, bootEpoch)), 0);
  }
});

test('the bytes of a stream of segments', () => {
  const segments = [new Uint8Array(200).fill(0xcc), new Uint8Array(201).fill(0xdd)];
  const expected = `000000c8${'cc'.repeat(200)}000000c9${'dd'.repeat(201)}`;
  assert.equal(toHex(encodeFrames(segments)), expected);
  assert.deepEqual(new FrameDecoder().push(fromHex(expected)), segments);
});

test('the bytes of a plain nudge', () => {
  const nudge = fromHex(golden.messages['nudge'] ?? '');
  assert.equal(toHex(new CleartextSealer(a).seal(nudge)), golden.plain);
  assert.deepEqual(new CleartextOpener(b).open(fromHex(golden.plain)), { sender: a, plaintext: nudge });
});
