import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import type { Segment } from '../../../log/segment.ts';
import { splitSegment } from '../../../network/wire/fragments.ts';
import { everyOrigin, type Piece } from '../../../network/wire/messages.ts';
import { draft, logOf, TestOrigin, tipsOver, withoutBodies } from '../commits/origin.fixture.ts';
import { respondToPull } from './pull-response.ts';
import { Puller, type ReceivedSegments } from './puller.ts';

const peer = '0b'.repeat(16);

describe('a puller that receives segments without bodies', () => {
  let puller: Puller;
  let origin: TestOrigin;

  beforeEach(() => {
    puller = new Puller(tipsOver(undefined, false), new SeededRandom(1));
    origin = new TestOrigin(1);
  });

  function answer(segments: readonly Segment[]): ReceivedSegments {
    const { requestId } = puller.begin(peer, true, 0);
    const pieces = segments.map(({ bytes }) => ({ kind: 'segment', bytes }) as const);
    const response = { requestId, index: 0, count: 1, more: true, vector: [], pieces, members: [] };
    return puller.receive({ type: 'pull-response', ...response }, peer, 1);
  }

  it('accepts neither these nor later segments of the log, and considers the pull useless', () => {
    const [first, second, third] = [origin.segment(), origin.segment(), origin.segment()];
    const harvest = answer([withoutBodies(first), second.segment, withoutBodies(third)]);
    assert.deepEqual([harvest.segments.length, harvest.withheld], [0, 3]);
    assert.equal(puller.finish(1)?.isFruitless, true);
    // Another peer sends them in full.
    assert.equal(answer([first.segment, second.segment, third.segment]).segments.length, 3);
    assert.equal(puller.finish(1)?.isFruitless, false);
  });

  it('accepts segments of other logs in the same response', () => {
    const other = new TestOrigin(2).segment();
    const harvest = answer([withoutBodies(origin.segment()), other.segment]);
    assert.deepEqual([harvest.segments.length, harvest.withheld], [1, 1]);
    assert.equal(puller.finish(1)?.isFruitless, false);
  });
});

describe('a puller whose peer has a corrupted copy', () => {
  let puller: Puller;
  let origin: TestOrigin;

  beforeEach(() => {
    puller = new Puller(tipsOver(), new SeededRandom(1));
    origin = new TestOrigin(1);
  });

  function answer(pieces: readonly Piece[]): ReceivedSegments {
    const { requestId } = puller.begin(peer, true, 0);
    const response = { requestId, index: 0, count: 1, more: true, vector: [], pieces, members: [] };
    return puller.receive({ type: 'pull-response', ...response }, peer, 1);
  }

  function corruptedCopy(bytes: Uint8Array): Uint8Array {
    const copy = bytes.slice();
    copy[copy.length - 1] = (copy.at(-1) ?? 0) ^ 1;
    return copy;
  }

  it('considers the pull useless if a segment is refused each time, even if later ones are valid', () => {
    const [first, second] = [origin.segment().segment.bytes, origin.segment().segment.bytes];
    const pieces: Piece[] = [
      { kind: 'segment', bytes: corruptedCopy(first) },
      { kind: 'segment', bytes: second },
    ];
    for (let times = 0; times < 3; times++) {
      assert.equal(answer(pieces).refused.length, 1);
      assert.equal(puller.finish(1)?.isFruitless, true);
    }
    // Another peer has to send only the first segment, because the second segment is already waiting.
    assert.equal(answer([{ kind: 'segment', bytes: first }]).segments.length, 2);
    assert.equal(puller.finish(1)?.isFruitless, false);
  });

  it('does so too if the segment arrives in fragments', () => {
    const bytes = corruptedCopy(origin.segment(5).segment.bytes);
    const fragments = splitSegment(origin.signer.origin, 0, bytes, 448);
    assert.ok(fragments.length > 1);
    assert.equal(answer(fragments.slice(0, 1)).refused.length, 0);
    assert.equal(puller.finish(1)?.isFruitless, false, 'a part of a segment is progress');
    for (let times = 0; times < 2; times++) {
      assert.equal(answer(fragments).refused.length, 1);
      assert.equal(puller.finish(1)?.isFruitless, true);
    }
  });
});

describe('a puller whose peer sends very slowly', () => {
  const other = '0c'.repeat(16);
  let puller: Puller;

  beforeEach(() => {
    puller = new Puller(tipsOver(), new SeededRandom(1));
  });

  /** Sends empty datagrams, each before the timeout for the next datagram. */
  function drip(untilMs: number): void {
    const { requestId } = puller.begin(peer, true, 0);
    for (let index = 0; index * 30 < untilMs; index++) {
      const response = { requestId, index, count: 1_000, more: true, vector: [], pieces: [], members: [] };
      puller.receive({ type: 'pull-response', ...response }, peer, index * 30);
      assert.equal(puller.finish(index * 30), undefined);
    }
  }

  it('waits two seconds at most, and then prefers other peers for a multiple of that time', () => {
    drip(1_990);
    assert.equal(puller.deadlineMs, 2_000);
    const end = puller.finish(2_000);
    assert.deepEqual([end?.responded, end?.isUseful], [true, false]);
    assert.deepEqual([puller.isSlow(peer, 21_999), puller.isSlow(peer, 22_000)], [true, false]);
    assert.equal(puller.isSlow(other, 2_000), false);
  });

  it('abandons the next pull from it as soon as another peer has something', () => {
    drip(100);
    assert.equal(puller.abandonSlowPull(100), undefined, 'it is not known to be slow yet');
    assert.equal(puller.finish(300)?.isUseful, false);
    puller.begin(peer, true, 310);
    assert.equal(puller.abandonSlowPull(311)?.peer, peer);
    assert.equal(puller.busy, false);
  });

  it('does not consider a peer slow for an empty response, unless the peer had claimed more or took long', () => {
    const isSlowAfter = (isAhead: boolean, atMs: number): boolean => {
      const { requestId } = puller.begin(peer, isAhead, 0);
      const response = { requestId, index: 0, count: 1, more: false, vector: [], pieces: [], members: [] };
      puller.receive({ type: 'pull-response', ...response }, peer, atMs);
      assert.equal(puller.finish(atMs)?.isFruitless, true);
      return puller.isSlow(peer, atMs);
    };
    assert.deepEqual([isSlowAfter(false, 5), isSlowAfter(true, 5), isSlowAfter(false, 50)], [false, true, true]);
  });

  it('keeps budgets and timeouts for other peers unchanged', () => {
    const { budget } = puller.begin(other, true, 0);
    const usualMs = puller.deadlineMs;
    puller.reset();
    drip(1_000);
    puller.finish(2_000);
    const after = puller.begin(other, true, 3_000);
    assert.deepEqual([after.budget, puller.deadlineMs - 3_000], [budget, usualMs]);
    puller.reset();
    assert.ok(puller.begin(peer, true, 4_000).budget < budget);
  });
});

it('completes large segments of more logs than it can assemble at once, and receives each fragment once', () => {
  const segments = [1, 2, 3, 4, 5].flatMap((seed) => new TestOrigin(seed).write(draft(1024 * 1024)));
  const source = { flushed: new Map(segments.map(({ segment }) => [segment.origin, 1])), log: logOf(segments) };
  const tips = tipsOver();
  const puller = new Puller(tips, new SeededRandom(1));
  const vector = () => segments.map(({ segment: { origin } }) => ({ origin, size: tips.size(origin) }));
  let receivedBytes = 0;
  for (let pulls = 0; pulls < 60; pulls++) {
    const asked = { ...puller.begin(peer, true, 0), vector: vector(), partials: puller.partials(), members: [] };
    const request = { type: 'pull-request', range: everyOrigin, root: new Uint8Array(32), ...asked } as const;
    for (const response of respondToPull(request, { ...source, members: [] }, 1_400)) {
      for (const { bytes } of response.pieces) receivedBytes += bytes.length;
      puller.receive(response, peer, 0);
    }
    puller.finish(0);
  }
  assert.deepEqual(
    vector().map(({ size }) => size),
    [1, 1, 1, 1, 1],
  );
  assert.equal(
    receivedBytes,
    segments.reduce((sum, { segment }) => sum + segment.bytes.length, 0),
  );
});

it('learns the round trip of a distant peer from responses that come after their timeout', () => {
  const puller = new Puller(tipsOver(), new SeededRandom(1));
  const roundTripMs = 150;
  const budgets = Array.from({ length: 20 }, (_, i) => {
    const arrivalMs = (i + 1) * roundTripMs;
    const { requestId, budget } = puller.begin(peer, true, i * roundTripMs);
    puller.finish(arrivalMs - 1);
    const response = { requestId, index: 0, count: 1, more: true, vector: [], pieces: [], members: [] };
    puller.receive({ type: 'pull-response', ...response }, peer, arrivalMs);
    puller.finish(arrivalMs);
    return budget;
  });
  assert.ok(budgets[19] > budgets[0], `budgets: ${budgets}`);
});
