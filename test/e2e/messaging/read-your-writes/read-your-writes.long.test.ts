import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { readYourWrites } from './pairs.ts';

test('a read with the token of a write finds it at any other node, through both APIs', async () => {
  await using directory = await temporaryFolder();
  const { ways, nodes } = await readYourWrites(directory.path, 200);
  assert.deepEqual(Object.keys(ways).sort(), ['mobile > mobile', 'mobile > web', 'web > mobile', 'web > web']);
  assert.equal(new Set(Object.keys(nodes).map((pair) => pair.split(' > ')[0])).size, 3, 'every node was written to');
  assert.equal(
    Object.values(nodes).reduce((sum, pairs) => sum + pairs),
    200,
  );
});
