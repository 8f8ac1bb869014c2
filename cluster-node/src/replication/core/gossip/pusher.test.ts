import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { pushedSegmentBytes } from '../../../network/wire/limits.ts';
import { TestOrigin } from '../commits/origin.fixture.ts';
import { Pusher } from './pusher.ts';

const peer = '0b'.repeat(16);
const room = 10_000;

describe('a pusher', () => {
  let pusher: Pusher;
  let origin: TestOrigin;

  beforeEach(() => {
    pusher = new Pusher();
    origin = new TestOrigin(1);
  });

  /** Writes a segment of `entries` and returns its bytes. */
  function write(entries: number, nowMs: number, isAwaited = false): Uint8Array {
    const { segment } = origin.segment(entries);
    pusher.flushed(segment, isAwaited, nowMs);
    return segment.bytes;
  }

  it('sends each segment once to a peer that has everything before it', () => {
    const first = write(2, 0);
    assert.deepEqual(pusher.take(peer, 0, room, 0), [first]);
    assert.deepEqual(pusher.take(peer, 0, room, 1), []);
    // The peer has not acknowledged the first segment yet.
    const [second, third] = [write(1, 2), write(1, 3)];
    assert.deepEqual(pusher.take(peer, 0, room, 4), [second, third]);
    assert.deepEqual(pusher.take(peer, 4, room, 5), []);
  });

  it('lets a peer pull that reported less or nothing', () => {
    write(2, 0);
    pusher.take(peer, 0, room, 0);
    write(1, 300);
    assert.deepEqual(pusher.take(peer, 1, room, 300), [], 'the peer lacks part of an earlier segment');
    assert.deepEqual(pusher.take('0c'.repeat(16), 0, room, 300), [], 'the peer lacks what is no longer in memory');
  });

  it('lets a peer pull that has not acknowledged a segment for 250 ms, until it has everything again', () => {
    write(1, 0);
    pusher.take(peer, 0, room, 0);
    write(1, 251);
    assert.deepEqual(pusher.take(peer, 0, room, 251), []);
    const next = write(1, 252);
    assert.deepEqual(pusher.take(peer, 2, room, 252), [next]);
  });

  it('lets a peer pull what does not fit into a datagram, and sends what follows', () => {
    const large = [write(1, 0), write(1, 0)];
    const length = large.reduce((sum, bytes) => sum + bytes.length + pushedSegmentBytes, 0);
    assert.deepEqual(pusher.take(peer, 0, length - 1, 0), []);
    assert.deepEqual(pusher.take('0c'.repeat(16), 0, length, 0), large);
    const next = write(1, 1);
    assert.deepEqual(pusher.take(peer, 0, length - 1, 1), [next]);
  });

  it('knows for which peers a publish waits', () => {
    write(1, 0);
    assert.equal(pusher.isAwaited(0), false);
    write(1, 1, true);
    write(1, 2);
    assert.deepEqual(
      [0, 1, 2, 3].map((held) => pusher.isAwaited(held)),
      [true, true, false, false],
    );
  });
});
