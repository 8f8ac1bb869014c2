import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nobleTreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { fastTreeHash } from './fast-tree-hash.ts';
import { maxLeafBytes } from './four-lanes/leaf-lanes.ts';
import { maxPairs } from './four-lanes/pair-lanes.ts';

const bytes = (length: number): Uint8Array => Uint8Array.from({ length }, (_, i) => (i * 31 + length) % 251);
const plain = (hash: Uint8Array): Uint8Array => new Uint8Array(hash);

test('leaves have the same hashes as in a browser, for lengths around the threshold between the two methods', () => {
  for (const length of [0, 1, 63, 64, 350, 16_383, 16_384, 16_385, 1_048_576]) {
    assert.deepEqual(plain(fastTreeHash.leaf(bytes(length))), nobleTreeHash.leaf(bytes(length)), `${length} bytes`);
  }
});

test('leaves in a run have the same hashes as in a browser, for every length, in every lane and beside leaves of other lengths', () => {
  for (let length = 0; length <= maxLeafBytes + 2; length++) {
    const lengths = [length, (length * 7) % 900, length, 2_000, (length * 13) % 130, 5, length, 0, length];
    const items = lengths.map(bytes);
    assert.deepEqual(plain(fastTreeHash.leaves(items)), nobleTreeHash.leaves(items), `${lengths} bytes`);
  }
});

test('a run can have any number of leaves', () => {
  for (const count of [0, 1, 2, 3, 4, 5, 128, 129, 256]) {
    const items = Array.from({ length: count }, (_, i) => bytes(300 + i));
    const expected = plain(Buffer.concat(items.map(nobleTreeHash.leaf)));
    assert.deepEqual(plain(fastTreeHash.leaves(items)), expected, `${count} leaves`);
  }
});

test('inner nodes have the same hashes as in a browser, alone and in runs, at any memory offset', () => {
  const [left, right] = [bytes(32), bytes(64).subarray(32)];
  assert.deepEqual(plain(fastTreeHash.node(left, right)), nobleTreeHash.node(left, right));
  for (const pairs of [0, 1, 2, 3, 4, 5, 300, maxPairs, maxPairs + 1, 2 * maxPairs + 3]) {
    const children = bytes(64 * pairs + 1).subarray(1);
    assert.deepEqual(plain(fastTreeHash.parents(children)), nobleTreeHash.parents(children), `${pairs} pairs`);
  }
});

test('inner nodes in a run have the same hashes as in a browser for every last byte, which selects a row of a table', () => {
  const children = bytes(64 * 256);
  for (let i = 0; i < 256; i++) children[64 * i + 63] = i;
  assert.deepEqual(plain(fastTreeHash.parents(children)), nobleTreeHash.parents(children));
});

test('a result does not change when the next hash is computed', () => {
  const first = fastTreeHash.leaf(bytes(10));
  const before = plain(first);
  fastTreeHash.leaf(bytes(11));
  fastTreeHash.node(bytes(32), bytes(32));
  fastTreeHash.parents(bytes(128));
  assert.deepEqual(plain(first), before);
});
