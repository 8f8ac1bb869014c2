import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { PutBucketVersioningCommand } from '@aws-sdk/client-s3';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { patientTimes, S3Server } from '@grapevine/test/fixtures/servers/s3-server.ts';
import { archiveContract } from './archive-contract.fixture.ts';
import { S3Archive } from './s3-archive.ts';

const server = await S3Server.start('minio');
after(() => server[Symbol.asyncDispose]());
let prefixes = 0;

function open(bucket = 'test') {
  const options = { endpoint: server.endpoint, bucket, prefix: `p${prefixes++}/`, allowVersioning: false };
  return new S3Archive(options, 'test', new ManualClock(), patientTimes);
}

archiveContract('MinIO', open);

test('the check refuses a bucket of MinIO that is missing or has versioning', async (t) => {
  const Bucket = await server.createBucket('versioned');
  await server.client.send(new PutBucketVersioningCommand({ Bucket, VersioningConfiguration: { Status: 'Enabled' } }));
  for (const [bucket, message] of Object.entries({ missing: /does not exist/, versioned: /has versioning/ })) {
    const archive = open(bucket);
    t.after(() => archive.close());
    await assert.rejects(archive.check(), { code: 'CONFIG_INVALID', message });
  }
});
