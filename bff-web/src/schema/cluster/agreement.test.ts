import assert from 'node:assert/strict';
import { test } from 'node:test';
import { agreementFields } from '@grapevine/shared/contracts/cluster/agreement.ts';
import { startWeb } from '../../web.fixture.ts';

test('agreement is as a node reports it, and null for a node that does not', async (t) => {
  const web = await startWeb(2);
  t.after(() => web.stop());
  const agreement = {
    wrongClocks: [{ node: 'node-2', aheadSeconds: -3_000_000_000 }],
    otherRules: ['node-3'],
    leftovers: { messages: 5_000_000_000, erasedAt: ['node-4'], waitsFor: ['node-5'], needsDecision: true },
    holes: { messages: 7, pruned: 2, keptAt: ['node-6'], waitsFor: ['node-7'] },
  };
  web.cluster.nodes[0].reported = { agreement };
  web.cluster.nodes[1].reported = { agreement: undefined };
  const { data, errors } = await web.graph(`{ cluster { nodes { ${agreementFields} } } }`);
  assert.deepEqual(errors, []);
  assert.deepEqual(data.cluster.nodes, [{ agreement }, { agreement: null }]);
});
