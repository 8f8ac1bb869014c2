import assert from 'node:assert/strict';
import { test } from 'node:test';
import { S3Server } from '../../fixtures/s3-server.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { recipesIn, runRecipe } from '../recipes.ts';

test('the recipe for files in docs/phones.md prints what the page shows, with a real object store', async () => {
  await using resources = new AsyncDisposableStack();
  const { endpoint } = resources.use(await S3Server.start());
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 1 }), stopCluster);
  const [, { code, output }] = await recipesIn('docs/phones.md');
  assert.equal(await runRecipe(cluster, code, { BUCKET_URL: `${endpoint}/test` }), output);
});
