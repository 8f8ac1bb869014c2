/** Hundreds of nodes have been replaced over time. Clients, and nodes that join, must not notice. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { openNodeStore } from '@grapevine/cluster-node/node/open-node-store.ts';
import { z } from 'zod';
import { OriginLog } from '../../fixtures/nodes/origin-log.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { type DecodedResponse, request } from '../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { nodeApis } from '../node-api.ts';

/** Enough that a token with an entry for each of them would be longer than what clients may send. */
const replaced = 300;

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const store = await openNodeStore(join(dataDir, 'node-1'));
  const segments = Array.from({ length: replaced }, (_, i) =>
    new OriginLog(`replaced ${i}`).segment([{ body: `${i}` }]),
  );
  await store.log.commit(segments);
  await store.close();
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 2, single: true }), stopCluster);
});

const syncSchema = z.object({ items: z.array(z.object({ body: z.string() })), token: z.string(), more: z.boolean() });

async function sync(query: Readonly<Record<string, string>>): Promise<z.output<typeof syncSchema>> {
  const response = await request(`${cluster.gateway}/mobile/v1/sync?${new URLSearchParams(query)}`, {
    token: cluster.tokens.mobile,
  });
  return syncSchema.parse(okBody(response));
}

function okBody({ status, body }: DecodedResponse): unknown {
  assert.equal(status, 200, JSON.stringify(body));
  return body;
}

/** Characters of a token for two live nodes, one closing, and the few logs that are not worth another one. */
const shortToken = 550;

test('a phone gets every message of replaced nodes once', async () => {
  await until('the logs of replaced nodes are closed', async () => {
    const roots = await Promise.all(nodeApis(cluster).map((node) => node.root()));
    return roots.every(({ token }) => token.length < shortToken);
  });
  const seen: string[] = [];
  let delta = await sync({ limit: '25' });
  for (;;) {
    seen.push(...delta.items.map(({ body }) => body));
    if (!delta.more) break;
    delta = await sync({ limit: '25', since: delta.token });
  }
  assert.equal(new Set(seen).size, replaced);
  assert.equal(seen.length, replaced);
  assert.ok(delta.token.length < shortToken);
});
