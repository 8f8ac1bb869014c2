/** Tests over real sockets with a peer that has the cluster's key, but sends segments that no origin wrote. */

import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import type { RepairReport } from '@grapevine/shared/contracts/cluster/repair.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { headBytes } from '@grapevine/shared/log/head.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { peerAccess } from '@grapevine/test/fixtures/nodes/node-http.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { createRepairs } from '../../integrity/corruption/scrubber.fixture.ts';
import { headToJson } from '../../integrity/forks/signed-head.ts';
import { encodeSegment } from '../../log/segment.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { encodeFrames } from '../../network/wire/segment-frames.ts';
import { seqKey } from '../../store/keys.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { PeerClient } from './peer-client.ts';
import { peerSegments } from './peer-segments.ts';

const log = new OriginLog('alice');
const { segment: genuine } = log.segment([{}, {}]);
const later = log.segment([{}]).segment;
const liar = new OriginLog('mallory');

/** Returns the genuine segment with one altered entry and a matching head, signed by `signer`. */
function altered(signer: OriginLog): Uint8Array {
  const other = new OriginLog('alice');
  const { segment } = other.segment([{}, { body: 'another story' }]);
  const { publicKey, sign } = signer.signer;
  return encodeSegment({ ...segment, head: { ...segment.head, publicKey, signature: sign(headBytes(segment.head)) } });
}

const forgeries: Record<string, () => Uint8Array> = {
  'an altered entry, signed again with another key': () => altered(liar),
  'an altered entry, signed by its origin too': () => altered(log),
  'a valid signature on the wrong root': () => {
    const head = { ...genuine.head, root: later.head.root };
    return encodeSegment({ ...genuine, head: { ...head, signature: log.signer.sign(headBytes(head)) } });
  },
  'a head without a signature': () =>
    encodeSegment({ ...genuine, head: { ...genuine.head, signature: new Uint8Array(64) } }),
};

/** Makes a node that lost the first segment repair itself from a peer that responds with `bytes`. */
async function repairFrom(t: TestContext, bytes: Uint8Array) {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const writer = new OriginLog('alice');
  await store.log.commit([writer.segment([{}, {}])]);
  await store.log.commit([writer.segment([{}])]);
  const key = seqKey(log.id, 0);
  await store.disk.write([{ table: 'segments', key, value: undefined }]);
  const server = createServer((request, response) => {
    assert.ok(request.headers[identityHeader] !== undefined);
    response.end(encodeFrames([bytes]));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close().closeAllConnections());
  const http = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const source = peerSegments({
    peers: () => [{ name: 'node-2', state: 'alive', http }],
    access: peerAccess,
    random: new SeededRandom(1),
    clock: new ManualClock(),
    stopping: t.signal,
  });
  const report: RepairReport = await createRepairs(store.log, source).repair({ dryRun: false });
  return { report, stored: store.disk.get('segments', key) };
}

for (const [what, forge] of Object.entries(forgeries)) {
  test(`${what} is rejected and not stored`, async (t) => {
    const { report, stored } = await repairFrom(t, forge());
    const [corrupted] = report.origins;
    assert.deepEqual([corrupted?.state, corrupted?.damaged, corrupted?.mended], ['damaged', 1, 0]);
    assert.match(corrupted?.left[0]?.why ?? '', /^Node node-2 sent an invalid segment: /);
    assert.equal(stored, undefined);
  });
}

test('accepts what the origin wrote', async (t) => {
  const { report, stored } = await repairFrom(t, genuine.bytes);
  assert.deepEqual([report.origins[0]?.state, stored], ['mended', genuine.bytes]);
});

/** Asks a peer whose response arrives in `pieces`, one each second. Returns the outcomes and the time that it took. */
async function fetchSlowly(t: TestContext, pieces: Iterable<Uint8Array>) {
  const clock = new ManualClock();
  function* body(signal: AbortSignal) {
    for (const piece of pieces) {
      clock.advance(1_000);
      signal.throwIfAborted();
      yield piece;
    }
  }
  const source = peerSegments({
    peers: () => [{ name: 'node-2', state: 'alive', http: 'http://node-2.invalid' }],
    access: { ...peerAccess, fetch: async (_url, { signal }) => ({ status: 200, body: body(signal) }) },
    random: new SeededRandom(1),
    clock,
    stopping: t.signal,
  });
  const copies = await Array.fromAsync(source(log.id, 0));
  return { last: copies.at(-1), seconds: clock.monotonicMs() / 1_000 };
}

const large = new OriginLog('alice').segment([{ body: 'x'.repeat(1_000_000) }]).segment.bytes;

function* largeInPieces(pieceBytes: number) {
  const frames = encodeFrames([large]);
  for (let at = 0; at < frames.length; at += pieceBytes) yield frames.subarray(at, at + pieceBytes);
}

test('a large segment arrives over a slow network', async (t) => {
  const { last } = await fetchSlowly(t, largeInPieces(4_000));
  assert.deepEqual([last.refusal, last.bytes?.length], [undefined, large.length]);
});

test('a peer is given up if it sends hardly anything, or far more than a segment', async (t) => {
  const trickle = await fetchSlowly(t, largeInPieces(100));
  const flood = await fetchSlowly(t, Array(100).fill(encodeFrames([large])));
  for (const { last } of [trickle, flood]) assert.match(last.refusal, /failed: it took too long/);
  assert.deepEqual([trickle.seconds, flood.seconds], [10, 14]);
});

test('reads the heads of a peer that has thousands of logs', async (t) => {
  const heads = Array(3_000).fill(headToJson(genuine.head));
  const body = JSON.stringify({ node: 'node-2', root: '00'.repeat(32), heads });
  const server = createServer((_request, response) => response.end(body));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => server.close().closeAllConnections());
  const peer = { name: 'node-2', http: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
  assert.equal((await new PeerClient(peer, peerAccess, t.signal).heads()).heads.length, 3_000);
});
