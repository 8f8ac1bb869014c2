import assert from 'node:assert/strict';
import { test } from 'node:test';
import { S3ServiceException } from '@aws-sdk/client-s3';
import { archiveFailure } from './archive-failure.ts';
import { checkBucket } from './s3-check.ts';

const refusals = [
  [403, 'AccessDenied', 'CONFIG_INVALID'],
  [401, 'InvalidAccessKeyId', 'CONFIG_INVALID'],
  [403, 'ExpiredToken', 'ARCHIVE_UNAVAILABLE'],
  [403, 'Unknown', 'ARCHIVE_UNAVAILABLE'],
  [503, 'SlowDown', 'ARCHIVE_UNAVAILABLE'],
];

for (const [httpStatusCode, name, code] of refusals) {
  test(`the response ${httpStatusCode} ${name} to the check of a bucket is ${code}`, async () => {
    const cause = new S3ServiceException({ name, $fault: 'client', $metadata: { httpStatusCode } });
    const bucket = { options: { bucket: 'history' }, read: () => Promise.reject(archiveFailure(name, cause)) };
    await assert.rejects(checkBucket(bucket, 'test'), { code, message: new RegExp(name) });
  });
}

test('a bucket in another region is a wrong configuration', async () => {
  const responses = {
    PermanentRedirect: 301,
    AuthorizationHeaderMalformed: 400,
    IllegalLocationConstraintException: 400,
  };
  for (const [name, httpStatusCode] of Object.entries(responses)) {
    const cause = new S3ServiceException({ name, $fault: 'client', $metadata: { httpStatusCode } });
    const bucket = { options: { bucket: 'history' }, read: () => Promise.reject(archiveFailure(name, cause)) };
    await assert.rejects(checkBucket(bucket, 'test'), { code: 'CONFIG_INVALID', message: /another region/ });
  }
});
