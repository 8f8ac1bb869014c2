import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { KeyedCluster } from './pairs.ts';

/** By GraphQL, by REST, and by one of each: 30 pairs of every kind. */
const pairs = 90;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: KeyedCluster;

before(async () => {
  const { path } = resources.use(await temporaryFolder());
  cluster = resources.use(await KeyedCluster.start(path));
});

test('two publishes with one key at two nodes at the same moment return the same id, which stays', async () => {
  const { differing, unsure, broken, lateLosers } = await cluster.run(pairs);
  assert.deepEqual({ differing, broken, lateLosers }, { differing: 0, broken: 0, lateLosers: 0 });
  // A node that has no time to answer for two seconds leaves room for doubt.
  assert.ok(unsure < pairs / 2, `${unsure} clients were told that the id may change`);
});

test('they return the same id also while a third node is stopped', async () => {
  const { differing, broken, lateLosers } = await cluster.run(pairs, true);
  assert.deepEqual({ differing, broken, lateLosers }, { differing: 0, broken: 0, lateLosers: 0 });
});
