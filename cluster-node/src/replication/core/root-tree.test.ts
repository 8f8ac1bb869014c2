import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rootOfLeaves } from '@grapevine/shared/log/node-root.fixture.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { RootTree } from './root-tree.ts';

test('has the root of all leaves, for any number of them and after any of them has changed', () => {
  for (let count = 0; count <= 17; count++) {
    const leaves = Array.from({ length: count }, (_, i) => new Uint8Array(nodeTreeHash.leaf(Uint8Array.of(i))));
    const tree = new RootTree(nodeTreeHash, leaves);
    assert.deepEqual(tree.root(), rootOfLeaves(nodeTreeHash, leaves));
    for (let i = 0; i < count; i++) {
      leaves[i] = new Uint8Array(nodeTreeHash.leaf(Uint8Array.of(i, 1)));
      tree.set(i, leaves[i]);
      assert.deepEqual(tree.root(), rootOfLeaves(nodeTreeHash, leaves), `leaf ${i} of ${count}`);
    }
  }
});
