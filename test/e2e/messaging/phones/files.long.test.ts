import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AwsClient } from 'aws4fetch';
import { S3Server } from '../../../fixtures/servers/s3-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { recipesIn, runRecipe } from '../../recipes.ts';

test('the recipe in docs/how-to/mobile-recipes.md prints what the page shows, with a real object store', async () => {
  await using resources = new AsyncDisposableStack();
  const { endpoint, client } = resources.use(await S3Server.start());
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 1 }), stopCluster);
  const [{ code, output }] = recipesIn('docs/how-to/mobile-recipes.md#share-photos-and-files');
  assert.equal(await runRecipe(cluster, code, { BUCKET_URL: `${endpoint}/test` }), output);

  const store = new AwsClient({ ...(await client.config.credentials()), service: 's3' });
  const [, name] = /<Key>([0-9a-f]{64})<\/Key>/.exec(await (await store.fetch(`${endpoint}/test`)).text());
  const file = `${endpoint}/test/${name}`;
  assert.equal((await store.fetch(file, { method: 'HEAD' })).headers.get('content-type'), 'image/jpeg');
  assert.equal((await fetch(file, { method: 'HEAD' })).status, 403, 'without a signature');
});
