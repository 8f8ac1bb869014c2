import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { snapshotFolder } from '../../fixtures/snapshot-folder.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { request } from '../clients.ts';
import { untilRootsEqual } from '../node-api.ts';
import { NodeFamily, type NodeProcess } from '../node-process.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let family: NodeFamily;
let others: readonly NodeProcess[];
let original: NodeProcess;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  family = resources.use(await NodeFamily.create({ dataDir, basePort: await freeBasePort(4) }));
  others = [await family.start(1), await family.start(2)];
  original = await family.start(3);
});

test('a node that resumes while a copy of its data directory is in use stops writing, and logs the reason', async () => {
  await original.api.publish({ messages: [{ topic: 'a', body: 'before' }], acks: 3 });
  await original.pause();
  await until('the others suspect it', async () => {
    const [first] = others;
    return (await first?.api.members())?.some(({ name, state }) => name === 'node-3' && state !== 'alive');
  });
  // As if an administrator had moved the disk of a machine that seemed dead.
  await snapshotFolder(family.folder(3), family.folder(4));
  const copy = await family.start(4, { GRAPEVINE_NODE__NAME: 'node-3' });
  await copy.api.publish({ messages: [{ topic: 'a', body: 'by the copy' }], acks: 3 });
  // These wait in its socket and are read first when it resumes.
  const late = Array.from({ length: 20 }, (_, i) =>
    original.api.publish({ messages: [{ topic: 'a', body: `late ${i}` }] }).catch((error: unknown) => error),
  );
  original.resume();
  for (const outcome of await Promise.all(late)) assert.ok(outcome instanceof Error, 'a late message was written');
  const unready = await until('it is not ready', async () => {
    const answer = await request(`${original.api.url}/readyz`);
    return answer.status === 503 && JSON.stringify(answer.body);
  });
  assert.match(unready, /no longer accepts writes: a process that started later, at .*, is the member node-3/);
  const superseded = [...(await original.api.metrics())].find(([name]) => name.startsWith('grapevine_superseded'));
  assert.equal(superseded?.[1], 1);
  await until('its log says so', async () => {
    const said = (await family.lastLogLines(3, 500)).filter((line) => line.includes('"level":"error"'));
    return said.some((line) => line.includes('superseded: this node no longer accepts writes'));
  });
  const topic = await copy.api.topic('a');
  assert.deepEqual(
    topic.map(({ body }) => body),
    ['before', 'by the copy'],
  );
  await untilRootsEqual([...others, copy].map(({ api }) => api));
});

test('it still serves its messages, and shuts down gracefully', async () => {
  const topic = await original.api.topic('a');
  assert.equal(topic[0]?.body, 'before');
  assert.equal(await original.end('SIGTERM'), 0);
  assert.deepEqual(await family.fatalLogLines(3), []);
});
