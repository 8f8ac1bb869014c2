import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeSpaceFields } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { sampleSpace } from '@grapevine/test/fixtures/sample-space.ts';
import { startWeb } from '../../web.fixture.ts';

test('disk and pruning are as a node reports them, and null for a node that does not', async (t) => {
  const web = await startWeb(2);
  t.after(() => web.stop());
  web.cluster.nodes[0].reported = sampleSpace;
  web.cluster.nodes[1].reported = { disk: undefined, pruning: undefined };
  const { data, errors } = await web.graph(`{ cluster { nodes { ${nodeSpaceFields} } } }`);
  assert.deepEqual(errors, []);
  assert.deepEqual(data.cluster.nodes, [sampleSpace, { disk: null, pruning: null }]);
});
