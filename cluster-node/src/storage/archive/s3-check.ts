import { S3ServiceException } from '@aws-sdk/client-s3';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { noBytes, type S3Bucket } from './s3-bucket.ts';

const withoutConditions =
  'its server does not honour conditional writes (If-Match and If-None-Match), so nodes would overwrite each other. Use a server that does';
const versioned =
  'it has versioning, so the text of erased messages would stay in earlier versions. Use a bucket without versioning, or set archive.s3.allowVersioning';

/**
 * Tries conditional writes on an object of this client, because some servers accept the conditions and ignore them. Rejects with `CONFIG_INVALID` if the
 * bucket cannot hold an archive, and with `ARCHIVE_UNAVAILABLE` if that is not known.
 */
export async function checkBucket(bucket: S3Bucket, client: string, closed: AbortSignal): Promise<void> {
  const problem = await bucket.call(closed, (signal) =>
    problemOf(bucket, `checks/${client}`, signal).catch((error: unknown) => {
      if (error instanceof S3ServiceException && error.$metadata.httpStatusCode === 501) return withoutConditions;
      throw error;
    }),
  );
  if (problem === undefined) return;
  throw new GrapevineError(
    'CONFIG_INVALID',
    `The bucket ${bucket.options.bucket} cannot hold the archive: ${problem}.`,
  );
}

async function problemOf(bucket: S3Bucket, name: string, signal: AbortSignal): Promise<string | undefined> {
  const write = (replaces: string | undefined) => bucket.write(name, { bytes: noBytes, replaces }, signal);
  const first = (await bucket.read(name, signal)) ?? (await write(undefined));
  const second = first && (await write(first.version));
  if (first === undefined || second === undefined) throw new Error(`it has refused a conditional write of ${name}`);
  for (const outdated of [undefined, first.version])
    if ((await write(outdated)) !== undefined) return withoutConditions;
  return second.isVersioned && !bucket.options.allowVersioning ? versioned : undefined;
}
