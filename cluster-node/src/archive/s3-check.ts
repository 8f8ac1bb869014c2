import { S3ServiceException } from '@aws-sdk/client-s3';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { absentName } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';
import { noBytes, type S3Bucket } from './s3-bucket.ts';

const withoutConditions =
  'its server does not honour conditional writes (If-Match and If-None-Match), so nodes would overwrite each other. Use a server that does';
const versioned =
  'it has versioning, so the text of erased messages would stay in earlier versions. Use a bucket without versioning, or set archive.s3.allowVersioning';
const permissions =
  'Check the credentials, and allow s3:GetObject and s3:PutObject for the objects and s3:ListBucket for the bucket';
const otherRegion = 'it is in another region. Correct archive.s3.region';
/** The errors for a request to the wrong region. The second comes from regions that accounts have to enable first. */
const refusalsOfRegion = new Set(['AuthorizationHeaderMalformed', 'IllegalLocationConstraintException']);
/**
 * The error codes of S3 for refusals that can end without a change of the configuration, once the clock is corrected or
 * the token is renewed.
 */
const passingRefusals = new Set(['RequestTimeTooSkewed', 'ExpiredToken', 'TokenRefreshRequired']);

/**
 * Tries conditional writes on an object of this client, because some servers accept the conditions and ignore them.
 * Rejects with `CONFIG_INVALID` if the bucket cannot hold an archive, and with `ARCHIVE_UNAVAILABLE` if that is not
 * known.
 */
export async function checkBucket(bucket: S3Bucket, client: string): Promise<void> {
  const problem = await problemOf(bucket, `checks/${client}`).catch((error: Error) => {
    const refusal = error.cause instanceof S3ServiceException ? problemIn(error.cause) : undefined;
    if (refusal === undefined) throw error;
    return refusal;
  });
  if (problem === undefined) return;
  throw new GrapevineError(
    'CONFIG_INVALID',
    `The bucket ${bucket.options.bucket} cannot hold the archive: ${problem}.`,
  );
}

/** Returns undefined if the error may be a part of an outage. */
function problemIn({ name, $metadata: { httpStatusCode: status } }: S3ServiceException): string | undefined {
  if (status === 501) return withoutConditions;
  if (name === 'NoSuchBucket') return 'it does not exist. Create it, or correct archive.s3.bucket';
  if (status === 301 || refusalsOfRegion.has(name)) return otherRegion;
  // A proxy in front of the server may refuse requests too, but without a code of S3.
  const isRefusal = (status === 401 || status === 403) && name !== 'Unknown' && !passingRefusals.has(name);
  return isRefusal ? `its server refuses this node with ${name}. ${permissions}` : undefined;
}

async function problemOf(bucket: S3Bucket, name: string): Promise<string | undefined> {
  const write = (replaces: string | undefined) => bucket.write(name, { bytes: noBytes, replaces });
  // Without s3:ListBucket, S3 refuses to say that a key does not exist.
  await bucket.read(absentName);
  const first = (await bucket.read(name)) ?? (await write(undefined));
  const inOtherSpelling = (version: string) => {
    bucket.habits.wantsBareTags = !bucket.habits.wantsBareTags;
    return write(version);
  };
  const second = first && ((await write(first.version)) ?? (await inOtherSpelling(first.version)));
  if (first === undefined || second === undefined)
    throw archiveFailure(`it has refused a conditional write of ${name}`);
  for (const outdated of [undefined, first.version])
    if ((await write(outdated)) !== undefined) return withoutConditions;
  const isVersioned = second.isVersioned && (await bucket.isVersioned(name));
  bucket.habits.namesVersionsAnyway = second.isVersioned && !isVersioned;
  return isVersioned && !bucket.options.allowVersioning ? versioned : undefined;
}
