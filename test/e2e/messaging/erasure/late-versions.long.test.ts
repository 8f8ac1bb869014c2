import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { NodeFamily } from '../../node-process.ts';
import { filesWith } from './texts-in-files.ts';

test("an end user's erasure reaches a version that only an absent node has", async () => {
  await using directory = await temporaryFolder();
  await using family = await NodeFamily.create({ dataDir: directory.path, basePort: await freeBasePort(2) });
  const publish = async ({ api }, body) =>
    (await api.publish({ messages: [{ topic: 'a', key: '~e2e~k', body }] })).results[0].id;
  let [first, second] = [await family.start(1), await family.start(2)];
  await first.end('SIGTERM');
  const earlier = await publish(second, 'the earlier text');
  await second.end('SIGTERM');
  assert.notDeepEqual(await filesWith(family.folder(2), 'the earlier text'), []);

  first = await family.start(1);
  await first.api.erase([await publish(first, 'the last text')], 'messages:post');
  // The record of the erased versions must outlast a restart.
  await first.end('SIGKILL');
  [first, second] = [await family.start(1), await family.start(2)];

  const isGone = async ({ api }) => (await api.messages([earlier]))[0] === null;
  await until('the version is erased', () => isGone(second), 120_000);
  await untilRootsEqual([first.api, second.api]);
  assert.ok(await isGone(first));
  const filesOf = (number) => filesWith(family.folder(number), 'the earlier text');
  await until('no file has it', async () => [...(await filesOf(1)), ...(await filesOf(2))].length === 0, 120_000);
});
