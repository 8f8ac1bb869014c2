import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exposeOverloadedNodes } from '@grapevine/bff-core/cluster-client/nodes/call-metrics.ts';
import { Registry } from '@prometheus-io/client';
import { Exposition } from './exposition.ts';
import { overloadedProcesses } from './overloaded-processes.ts';

test('a node is overloaded if it says so, or if any BFF refuses calls for it', async () => {
  const ofOtherBff = new Registry();
  exposeOverloadedNodes(ofOtherBff, () => ['node-1', 'node-2']);
  const scrapeServices = async () => [{ process: 'http://bff', exposed: new Exposition(await ofOtherBff.metrics()) }];
  const cluster = {
    nodeNames: () => ['node-1', 'node-2', 'node-3', 'node-4'],
    metrics: async (name) => `grapevine_overloaded ${Number(name === 'node-1')}`,
    overloadedNodes: () => ['node-3'],
  };
  assert.deepEqual(await overloadedProcesses(cluster, { scrapeServices }), ['node-1', 'node-2', 'node-3']);
});
