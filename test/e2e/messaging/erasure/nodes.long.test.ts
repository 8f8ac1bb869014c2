import assert from 'node:assert/strict';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { NodeFamily, type NodeProcess } from '../../node-process.ts';
import { filesWith } from './texts-in-files.ts';

const secret = 'the text that must go';
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let dataDir: string;
let family: NodeFamily;
let nodes: NodeProcess[];
const kept: string[] = [];

/**
 * Publishes texts at two nodes at once, each with one idempotency key, as a client that retries too early. Returns the
 * id that one node reported for each.
 */
async function publishTwice(): Promise<string[]> {
  const ids: string[] = [];
  for (let i = 0; i < 10; i++) {
    const messages = [{ topic: 'a', body: secret, idempotencyKey: `twice-${i}` }];
    const [reported] = await Promise.all(nodes.slice(0, 2).map(({ api }) => api.publish({ messages })));
    ids.push(...(reported?.results.map(({ id }) => id) ?? []));
  }
  return ids;
}

/** Publishes texts of sizes that nodes store in different ways, among others. Returns the ids of the secret ones. */
async function publishSecrets(): Promise<string[]> {
  const erased: string[] = [];
  for (let i = 0; i < 30; i++) {
    const isSecret = i % 5 === 0;
    const body = (isSecret ? secret : 'stays').repeat([1, 40, 4_000][i % 3] ?? 1);
    const headers = isSecret ? { note: secret } : {};
    const node = nodes[i % nodes.length];
    const { results = [] } = (await node?.api.publish({ messages: [{ topic: 'a', body, headers }], acks: 3 })) ?? {};
    (isSecret ? erased : kept).push(...results.map(({ id }) => id));
  }
  return erased;
}

function untilGone(number: number): Promise<unknown> {
  return until(
    `node ${number} has no trace of the text`,
    async () => {
      const found = await filesWith(family.folder(number), secret);
      if (found.length > 0) throw new Error(`found in ${found.join(', ')}`);
      return true;
    },
    60_000,
  );
}

before(async () => {
  dataDir = resources.use(await temporaryFolder()).path;
  family = resources.use(await NodeFamily.create({ dataDir, basePort: await freeBasePort(4) }));
  nodes = [await family.start(1), await family.start(2), await family.start(3)];
});

test('an erased text disappears from all files of all nodes: killed ones, absent ones and restored backups', async () => {
  // Once all nodes have the later messages, they have these too.
  const erased = [...(await publishTwice()), ...(await publishSecrets())];
  const [first, second, third] = nodes as [NodeProcess, NodeProcess, NodeProcess];
  assert.equal(await third.end('SIGTERM'), 0);
  const backup = join(dataDir, 'backup');
  await cp(family.folder(3), backup, { recursive: true });

  await first.api.erase(erased);
  await until('node 2 has the request', async () => (await second.api.messages(erased)).every((one) => one === null));
  await second.end('SIGKILL');
  const restarted = await family.start(2);
  let returned = await family.start(3);
  for (const number of [1, 2, 3]) await untilGone(number);

  assert.equal(await returned.end('SIGTERM'), 0);
  await rm(family.folder(3), { recursive: true });
  await cp(backup, family.folder(3), { recursive: true });
  assert.notDeepEqual(await filesWith(family.folder(3), secret), []);
  returned = await family.start(3);
  await untilGone(3);

  const all = [first, restarted, returned].map(({ api }) => api);
  await untilRootsEqual(all);
  for (const api of all) assert.ok((await api.messages(kept)).every((message) => message?.body.startsWith('stays')));
});
