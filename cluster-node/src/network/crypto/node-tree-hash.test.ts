import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { describe, test } from 'node:test';
import { nobleTreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { nodeTreeHash } from './node-tree-hash.ts';

const bytes = (length) => Uint8Array.from({ length }, (_, i) => (i * 31 + length) % 251);
const expected = (prefix, data) => createHash('sha256').update(Uint8Array.of(prefix)).update(data).digest('hex');

for (const [platform, hash] of Object.entries({ Node: nodeTreeHash, browsers: nobleTreeHash })) {
  describe(`the tree hashes for ${platform}`, () => {
    test('hash a leaf of any length behind a 0', () => {
      for (const length of [0, 1, 63, 64, 350, 16_383, 16_384, 16_385, 1_048_576, 2]) {
        assert.equal(hash.leaf(bytes(length)).toHex(), expected(0, bytes(length)), `${length} bytes`);
      }
    });

    test('hash two children behind a 1, alone and in runs, at any memory offset', () => {
      const pair = bytes(64);
      assert.equal(hash.node(pair.subarray(0, 32), pair.subarray(32)).toHex(), expected(1, pair));
      for (const count of [0, 1, 2, 300]) {
        const children = bytes(64 * count + 1).subarray(1);
        const parents = Array.from({ length: count }, (_, i) => expected(1, children.subarray(64 * i, 64 * i + 64)));
        assert.equal(hash.parents(children).toHex(), parents.join(''), `${count} pairs`);
      }
    });

    test('do not change a result when they compute the next one', () => {
      const first = hash.leaf(bytes(10));
      hash.leaf(bytes(11));
      hash.node(bytes(32), bytes(32));
      hash.parents(bytes(128));
      assert.equal(first.toHex(), expected(0, bytes(10)));
    });
  });
}
