import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeleteObjectCommand } from '@aws-sdk/client-s3';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { S3Server } from '../../../fixtures/servers/s3-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { NodeFamily } from '../../node-process.ts';
import { archiveEnvironment } from './archive-environment.ts';

test('a node joins past lost objects, and reads their messages once they are restored', async () => {
  await using s3 = await S3Server.start('minio');
  await using directory = await temporaryFolder();
  const prefix = 'lost/';
  const archive = { s3: { endpoint: s3.endpoint, bucket: 'test', prefix } };
  await using family = await NodeFamily.create({ dataDir: directory.path, basePort: await freeBasePort(2) });
  const first = await family.start(1, archiveEnvironment({ ...archive, removeAfterSeconds: 1 }));
  const bodies = Array.from({ length: 5 * 256 }, (_, i) => `note ${i} `.padEnd(1_000, '.'));
  for (let at = 0; at < bodies.length; at += 256) {
    await first.api.publish({ messages: bodies.slice(at, at + 256).map((body) => ({ topic: 'notes', body })) });
  }
  const metric = async (node, start) => [...(await node.api.metrics())].find(([name]) => name.startsWith(start))[1];
  await until('the bodies have left the node', async () => {
    return (await metric(first, 'grapevine_archive_removed_bytes')) > 4.5 * 256_000;
  });
  const ids = (await first.api.topic('notes')).map(({ id }) => id);
  // The first block comes by gossip, and a later one in a stream.
  const lost = (await Promise.all([100, 900].map((i) => s3.objectsWith(prefix, bodies[i])))).flat();
  for (const { key } of lost) await s3.client.send(new DeleteObjectCommand({ Bucket: 'test', Key: key }));
  // An erasure empties the node's cache of objects.
  await first.api.erase([ids[100]]);
  await until('the node has found the loss', async () => (await metric(first, 'grapevine_archive_broken')) === 1);

  const second = await family.start(2, {
    ...archiveEnvironment(archive),
    GRAPEVINE_NODE__GOSSIP__CATCH_UP_BYTES: '16384',
  });
  await until(
    'the new node has all logs',
    async () => (await second.api.root()).root === (await first.api.root()).root,
  );
  assert.ok((await metric(second, 'grapevine_catch_up_messages_total')) > 256);
  assert.equal((await second.api.messages([ids[1_200]]))[0].body, bodies[1_200]);
  for (const i of [101, 900])
    assert.match((await second.api.raw(`/v1/messages/${ids[i]}`)).text, /ARCHIVE_UNAVAILABLE/);
  const brokenAt = async (node) => (await node.api.members())[0].brokenObjects;
  await until('both objects are reported', async () => (await brokenAt(first)).length === 2);
  assert.deepEqual(
    await brokenAt(first),
    lost.map(({ key }) => key.slice(prefix.length)),
  );
  await until('the new node has noted both', async () => (await brokenAt(second)).length === 2);

  for (const { key, bytes } of lost) await s3.overwrite(key, bytes);
  const read = await second.api.topic('notes');
  assert.deepEqual(
    read.map(({ body }) => body),
    bodies.toSpliced(100, 1),
  );
  await until('no object is broken', async () => (await brokenAt(first)).length === 0, 120_000);
  assert.deepEqual(await s3.objectsWith(prefix, bodies[100]), []);
});
