import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { PutBucketVersioningCommand } from '@aws-sdk/client-s3';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { NatsServer } from '../../../fixtures/servers/nats-server.ts';
import { S3Server } from '../../../fixtures/servers/s3-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { grapevine } from '../../command.ts';
import { NodeFamily } from '../../node-process.ts';
import { archiveEnvironment } from './archive-environment.ts';
import { outgrowDisk } from './outgrow-disk.ts';

test('nodes serve a history of five times their disk from S3', async (t) => {
  const sizes = { diskBytes: 20e6, historyBytes: 100e6, bodyBytes: 8_192, nodes: 2, servers: 's3' };
  await outgrowDisk(sizes, (line) => t.diagnostic(line));
});

test('the steps of the manual move an archive from NATS to S3, with erasures between them', async () => {
  await using nats = await NatsServer.start();
  await using s3 = await S3Server.start();
  await using directory = await temporaryFolder();
  await using family = await NodeFamily.create({ dataDir: directory.path, basePort: await freeBasePort(1) });
  const prefix = 'moved/';
  const before = { servers: [nats.address], removeAfterSeconds: 1 };
  const after = { s3: { endpoint: s3.endpoint, bucket: 'test', prefix }, removeAfterSeconds: 1 };
  const moving = { ...before, ...after };
  let node = await family.start(1, archiveEnvironment(before));
  const restartWith = async (archive) => {
    await node.end('SIGTERM');
    node = await family.start(1, archiveEnvironment(archive));
  };
  const run = async (archive, ...command) => {
    const config = join(directory.path, 'grapevine.yaml');
    await writeFile(config, JSON.stringify({ archive }));
    const { ending, stdout, stderr } = await grapevine(...command, '--config', config);
    return `${ending}: ${stdout}${stderr}`;
  };
  const bodies = [];
  const publishBlock = async () => {
    const more = Array.from({ length: 256 }, (_, i) => `note ${bodies.length + i} `.padEnd(100, '.'));
    bodies.push(...more);
    await node.api.publish({ messages: more.map((body) => ({ topic: 'notes', body })) });
  };
  const read = () => until('the notes can be read', () => node.api.topic('notes'));
  const erased = [];
  const erase = async (number) => {
    erased.push(bodies[number]);
    await node.api.erase([(await read()).find(({ body }) => body === bodies[number]).id]);
  };
  const isInS3 = async (body) => (await s3.objectsWith(prefix, body)).length > 0;
  const untilRemoved = (blocks) =>
    until(`the bodies of ${blocks} blocks have left the node`, async () => {
      const metrics = [...(await node.api.metrics())];
      return metrics.some(
        ([name, bytes]) => name.startsWith('grapevine_archive_removed_bytes') && bytes > (blocks - 1) * 256 * 100,
      );
    });

  for (let block = 0; block < 3; block++) await publishBlock();
  await untilRemoved(2);
  assert.match(await run(before, 'move-archive'), /^1: .*needs archive.servers and archive.s3/);
  assert.match(await run(moving, 'move-archive'), /^0: complete/);

  await erase(1);
  assert.ok(await isInS3(bodies[1]));
  await publishBlock();
  await untilRemoved(3);
  await restartWith(moving);
  await erase(300);
  await publishBlock();
  assert.match(await run(moving, 'move-archive', '--quick'), /^0: complete/);
  await erase(600);
  assert.ok((await isInS3(bodies[300])) && (await isInS3(bodies[600])));

  await restartWith(after);
  await nats.kill();
  for (const body of erased) await until('no object has an erased text', async () => !(await isInS3(body)));
  await until('S3 has what was published during the move', () => isInS3(bodies[1_100]));
  assert.deepEqual(
    (await read()).map(({ body }) => body),
    bodies.filter((body) => !erased.includes(body)),
  );
  await node.end('SIGTERM');
  assert.match(await run(after, 'fsck', '--archive', family.folder(1)), /^0: /);
});

test('a node does not start with a bucket that has versioning', async () => {
  await using s3 = await S3Server.start();
  await s3.client.send(
    new PutBucketVersioningCommand({ Bucket: 'test', VersioningConfiguration: { Status: 'Enabled' } }),
  );
  await using directory = await temporaryFolder();
  const environment = archiveEnvironment({ s3: { endpoint: s3.endpoint, bucket: 'test' } });
  await using family = await NodeFamily.create({
    dataDir: directory.path,
    basePort: await freeBasePort(1),
    environment,
  });
  const complaints = (await family.complaintsOf(1)) + (await family.fatalLogLines(1)).join();
  assert.match(complaints, /The bucket test cannot hold the archive: it has versioning/);
});
