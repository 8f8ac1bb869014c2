import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { emptyLog } from '../commits/origin.fixture.ts';
import { FlushedLog } from '../flushed-log.ts';
import { StableClocks } from './stable-clocks.ts';

const [own, peer, third] = ['0a', '0b', '0c'].map((byte) => byte.repeat(16)) as [string, string, string];

/** A node with given flushed logs, and what it concludes from reports of `peer`. */
class Node {
  readonly flushed = new FlushedLog(nodeTreeHash, [], emptyLog.closedLogs);
  readonly marks = new StableClocks(own, this.flushed);

  flush(origin: string, size: number, hlc: bigint): void {
    const none = new Uint8Array(32);
    const head: SignedHead = { origin, size, hlc, root: none, publicKey: none, signature: new Uint8Array(64) };
    this.flushed.replace(origin, head);
    this.marks.reached(origin);
  }

  /** Reports the sizes of the logs of `peer`, this node and the third one, as `peer` has them. */
  hear(ofPeer: number, ofOwn: number, ofThird = 0, bootEpoch = 1): void {
    const sizes = [
      { origin: own, size: ofOwn },
      { origin: peer, size: ofPeer },
      { origin: third, size: ofThird },
    ];
    this.marks.note(peer, bootEpoch, ofPeer, sizes);
  }
}

test('a peer that has an entry writes nothing that sorts before it', () => {
  const node = new Node();
  node.flush(own, 5, 100n);
  node.hear(0, 4);
  assert.equal(node.marks.of(peer), 0n);
  node.hear(0, 5);
  assert.equal(node.marks.of(peer), 100n);
});

test('this requires everything that the peer had written by then', () => {
  const node = new Node();
  node.flush(own, 5, 100n);
  node.hear(2, 5);
  assert.equal(node.marks.of(peer), 0n);
  node.flush(peer, 1, 40n);
  assert.equal(node.marks.of(peer), 40n, 'its own log is in order');
  node.flush(peer, 2, 60n);
  assert.equal(node.marks.of(peer), 100n);
});

test('it also works for a peer that writes all the time', () => {
  const node = new Node();
  for (let i = 1; i <= 500; i++) {
    node.flush(own, i, BigInt(10 * i));
    node.hear(i + 1, i);
    node.flush(peer, i, BigInt(i));
    if (i > 1) assert.equal(node.marks.of(peer), BigInt(10 * (i - 1)));
  }
});

test('entries of a third node prove the same, as far as this node has them', () => {
  const node = new Node();
  node.flush(third, 3, 70n);
  node.hear(0, 0, 2);
  assert.equal(node.marks.of(peer), 0n);
  node.hear(0, 0, 9);
  assert.equal(node.marks.of(peer), 70n);
});

test('a late report changes nothing, and a restarted peer has to report again', () => {
  const node = new Node();
  node.flush(own, 1, 10n);
  node.flush(own, 2, 20n);
  node.hear(0, 2);
  node.hear(0, 1);
  assert.equal(node.marks.of(peer), 20n);
  node.hear(0, 1, 0, 2);
  assert.equal(node.marks.of(peer), 10n);
});
