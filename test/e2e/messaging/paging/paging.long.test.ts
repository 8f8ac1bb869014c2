import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { NodeFamily } from '../../node-process.ts';
import { BffProcess } from '../read-your-writes/bff-process.ts';
import { NodeTaps } from '../read-your-writes/node-tap.ts';
import { type Headers, MobileReader, type TopicReader, WebReader } from './readers.ts';

const writers = 6;
const rounds = 60;
const topic = 'orders/eu';

test('a reader who pages forward while others write gets every message once, whichever node answers', async () => {
  await using directory = await temporaryFolder();
  await using stack = new AsyncDisposableStack();
  const family = stack.use(await NodeFamily.create({ dataDir: directory.path, basePort: await freeBasePort(3) }));
  const nodes = (await Promise.all([1, 2, 3].map((number) => family.start(number)))).map(({ api }) => api);
  const taps = stack.use(new NodeTaps());
  for (const { name, url } of nodes) await taps.add(name, url);
  const [edgeKeyFile, clusterKeyFile] = [join(directory.path, 'edge.key'), join(directory.path, 'cluster.key')];
  await writeFile(edgeKeyFile, 'the passphrase of an edge under test\n');
  const options = { edgeKeyFile, clusterKeyFile, seeds: taps.urls };
  const web = stack.use(await BffProcess.start('bff-web', options));
  const mobile = stack.use(await BffProcess.start('bff-mobile', options));
  const signer = new IdentitySigner(readIdentityKey(edgeKeyFile, 'edge-identity'), 'bff', systemClock);
  const headers: Headers = (requestId) => ({
    [identityHeader]: signer.sign({ subject: 'ada', scopes: ['messages:read'] }),
    [requestIdHeader]: requestId,
  });
  const readers = [new WebReader(web.url, topic, headers), new MobileReader(mobile.url, topic, headers)];

  const published: string[] = [];
  const write = async (writer: number, round: number): Promise<void> => {
    for (let i = 0; i < 2; i++) {
      const messages = [{ topic, body: `${writer} in round ${round}` }];
      const { results } = (await nodes[writer % nodes.length]?.publish({ messages })) ?? { results: [] };
      published.push(...results.map(({ id }) => id));
    }
  };
  const asked = new Set<string>();
  const readToEnd = async (reader: TopicReader): Promise<void> => {
    let last = '';
    const bar = (requestId: string): void => taps.bar(last, requestId);
    const answered = (requestId: string): void => {
      // Pages that are given again do not come from a node.
      last = taps.take(requestId) ?? last;
      asked.add(`${reader.name} ${last}`);
    };
    while (await reader.readPage(bar, answered));
  };
  for (let round = 0; round < rounds; round++) {
    await Promise.all([
      ...Array.from({ length: writers }, (_, writer) => write(writer, round)),
      ...readers.map(readToEnd),
    ]);
  }
  await untilRootsEqual(nodes);
  for (const reader of readers) {
    await readToEnd(reader);
    const read = new Set(reader.ids);
    const missed = published.filter((id) => !read.has(id)).length;
    assert.deepEqual({ missed, repeated: reader.ids.length - read.size }, { missed: 0, repeated: 0 }, reader.name);
  }
  assert.equal(asked.size, readers.length * nodes.length, 'every reader has read at every node');
});
