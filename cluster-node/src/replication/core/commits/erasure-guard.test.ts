import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { decodeSegment, encodeSegment, leafOf, type Segment } from '../../../log/segment.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { cluster } from '../replica-network.fixture.ts';
import { ErasureGuard } from './erasure-guard.ts';
import { draft } from './origin.fixture.ts';

const writtenMs = 1_700_000_000_000;
const relay = '0b'.repeat(16);

describe('the erasure guard', () => {
  let log: OriginLog;
  let isReachable: boolean;

  beforeEach(() => {
    log = new OriginLog('a');
    isReachable = false;
  });

  const guardOf = (smallestAgeMs: number): ErasureGuard => new ErasureGuard(smallestAgeMs, () => isReachable);
  const erased = (): Segment => log.segment([{}, { erased: true }, {}]).segment;
  const allows = (guard: ErasureGuard, segment: Segment, afterMs: number, sender = relay): boolean => {
    guard.advance({ wallMs: writtenMs + afterMs, monotonicMs: afterMs });
    return guard.allows(segment, sender);
  };

  it('accepts complete segments from any peer', () => {
    assert.ok(allows(guardOf(Number.POSITIVE_INFINITY), log.segment([{}, {}]).segment, 0));
  });

  it('accepts entries whose bodies the archive has lost only from their writer, or once that is gone', () => {
    const whole = log.segment([{}]).segment;
    const bodiless = { ...whole, records: [{ kind: 'archived' }] };
    const guard = guardOf(1_000);
    isReachable = true;
    assert.deepEqual([allows(guard, bodiless, 5_000), allows(guard, bodiless, 5_000, log.id)], [false, true]);
    isReachable = false;
    assert.deepEqual([allows(guard, bodiless, 6_000), allows(guard, bodiless, 16_000)], [false, true]);
  });

  it('accepts incomplete segments only if they are older than the lowest age', () => {
    const guard = guardOf(60_000);
    isReachable = true;
    assert.equal(allows(guard, erased(), 60_000), false);
    assert.equal(allows(guard, erased(), 60_001), true);
  });

  it("takes an origin's word for its own entries", () => {
    isReachable = true;
    assert.equal(allows(guardOf(60_000), erased(), 0, log.id), true);
    assert.equal(allows(guardOf(60_000), erased(), 0, relay), false);
  });

  it('never accepts incomplete segments from another peer while their origin is reachable', () => {
    const guard = guardOf(Number.POSITIVE_INFINITY);
    isReachable = true;
    for (let ms = 0; ms < 100_000; ms += 1_000) assert.equal(allows(guard, erased(), ms), false);
  });

  it('accepts segments without bodies after no peer sent them for a while, then without further waits', () => {
    const guard = guardOf(Number.POSITIVE_INFINITY);
    assert.equal(allows(guard, erased(), 0), false);
    assert.equal(allows(guard, erased(), 9_999), false);
    assert.equal(allows(guard, erased(), 10_000), true);
    assert.equal(allows(guard, erased(), 10_001), true);
    assert.equal(
      allows(guard, new OriginLog('b').segment([{ erased: true }]).segment, 10_001),
      false,
      'another origin',
    );
    assert.equal(allows(guard, erased(), 80_000), false, 'it had caught up');
    assert.equal(allows(guard, erased(), 90_000), true);
  });

  it('tracks a limited number of origins', () => {
    const guard = guardOf(Number.POSITIVE_INFINITY);
    allows(guard, erased(), 0);
    for (let i = 0; i < 1_024; i++) allows(guard, new OriginLog(`${i}`).segment([{ erased: true }]).segment, 1);
    assert.equal(allows(guard, erased(), 20_000), false, 'the wait restarts');
  });
});

it('copies erased entries through a relay if their origin is alive, but never responds to this node', async (t) => {
  const { network, replicas } = await cluster(3);
  const [node = assert.fail(), middle = assert.fail(), writer = assert.fail()] = replicas;
  const { origin } = writer.signer;
  network.loses = (_message, from, to) => from !== middle && to !== middle;
  const { log } = middle.store;
  const stored = log.segmentsFrom.bind(log);
  const erase = (segment: Segment): Uint8Array => {
    const records = segment.records.map((one) => ({ kind: 'erased', leafHash: leafOf(nodeTreeHash, one) }) as const);
    return encodeSegment({ ...segment, records });
  };
  t.mock.method(log, 'segmentsFrom', (...range: Parameters<typeof stored>) =>
    stored(...range).map((bytes) => erase(decodeSegment(bytes))),
  );
  await writer.publish(draft());
  await network.pass(20_000);
  assert.equal(node.replica.flushed.size(origin), 0, 'it waits as long as for a dead origin');
  await network.pass(10_000);
  assert.equal(node.replica.membership.byOrigin(origin)?.state, 'alive');
  assert.equal(node.replica.flushed.size(origin), 1);

  network.loses = () => false;
  await network.pass(1_000);
  network.loses = (_message, from, to) => from !== middle && to !== middle;
  await writer.publish(draft());
  await network.pass(2_000);
  assert.equal(node.replica.flushed.size(origin), 1, 'the origin has responded again');
});
