import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { z } from 'zod';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine as command } from '../../command.ts';
import { filesWith } from './texts-in-files.ts';

const secret = 'nobody may find this';
const syncSchema = z.object({
  items: z.array(z.object({ id: z.string() })),
  erased: z.array(z.string()),
  token: z.string(),
});

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let dataDir: string;

before(async () => {
  dataDir = resources.use(await temporaryFolder()).path;
  cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
});

function get(path: string) {
  return request(`${cluster.gateway}/mobile/v1${path}`, { token: cluster.tokens.mobile });
}

async function sync(since?: string) {
  const { body } = await get(`/sync?topics=a&erasures=true&wait=20${since === undefined ? '' : `&since=${since}`}`);
  return syncSchema.parse(body);
}

test('clients that ask for erasures learn of them, and no cache, file or log keeps the text', async () => {
  const grapevine = connect({ url: cluster.gateway, token: cluster.tokens.web });
  resources.defer(() => grapevine.close());
  const erasures = grapevine.erasures('a');
  const elsewhere = grapevine.erasures('b');
  const { id: kept } = await grapevine.publish('a', 'stays');
  const { id } = await grapevine.publish('a', secret, { headers: { note: secret } });
  const { id: other } = await grapevine.publish('b', 'of another topic');
  const first = await sync();
  assert.deepEqual([first.items.map((item) => item.id), first.erased], [[kept, id], []]);
  const paths = [`/messages/${id}`, '/topics/a/messages'];
  const reads = async () =>
    JSON.stringify([
      ...(await Promise.all(paths.map(get))).map(({ body }) => body),
      await grapevine.messages('a', { last: 9 }),
    ]);
  // Repeated, so that the caches have them.
  for (let i = 0; i < 3; i++) assert.ok((await reads()).includes(secret));

  const waiting = sync(first.token);
  const { ending, stderr } = await command('erase', other, id, '--yes', '--data-dir', dataDir);
  assert.equal(ending, 0, stderr);
  assert.deepEqual((await erasures.next()).value?.id, id);
  assert.deepEqual((await elsewhere.next()).value?.id, other);
  const { items, erased } = await waiting;
  assert.deepEqual([items, erased], [[], [id]]);

  await until('no response has the text', async () => !(await reads()).includes(secret));
  assert.equal((await get(`/messages/${id}`)).status, 410);
  await until('no file has the text', async () => (await filesWith(dataDir, secret)).length === 0);
});
