import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { RememberedHeads } from './remembered-heads.ts';

function start(slots?: number) {
  const verified = [];
  const verify = (head) => verified.push(head) > 0 && nodeHeadVerifier.verify(head);
  const origin = new OriginLog('a');
  return { heads: new RememberedHeads({ verify }, slots), verified, nextHead: () => origin.segment([{}]).segment.head };
}

const flipped = (bytes: Uint8Array) => Uint8Array.from(bytes, (byte, i) => (i === 0 ? byte ^ 1 : byte));

test('a head that was added or found valid is not verified again', () => {
  const { heads, verified, nextHead } = start();
  const [added, other] = [nextHead(), nextHead()];
  heads.add(added);
  for (const head of [added, other, added, other]) assert.equal(heads.verify({ ...head }), true);
  assert.deepEqual(verified, [other]);
});

test('corruption of any part of a remembered head is found, each time', () => {
  const { heads, nextHead } = start();
  const head = nextHead();
  heads.add(head);
  const changes = [
    { origin: '0'.repeat(32) },
    { size: head.size + 1 },
    { hlc: head.hlc + 1n },
    { root: flipped(head.root) },
    { root: head.root.subarray(1) },
    { publicKey: flipped(head.publicKey) },
    { signature: flipped(head.signature) },
  ];
  for (const change of [...changes, ...changes]) assert.equal(heads.verify({ ...head, ...change }), false);
});

test('a head whose slot another has taken is verified again', () => {
  const { heads, verified, nextHead } = start(1);
  const [first, second] = [nextHead(), nextHead()];
  for (const head of [first, second]) heads.add(head);
  assert.deepEqual([heads.verify(second), heads.verify(first)], [true, true]);
  assert.deepEqual(verified, [first]);
});
