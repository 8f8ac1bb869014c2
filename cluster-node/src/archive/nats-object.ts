/** Reads and changes the objects of a bucket. */
import { createHash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { JetStreamApiError, type StoredMsg } from '@nats-io/jetstream';
import { z } from 'zod';
import { maxObjectBytes, type StoredObject } from './archive.ts';
import {
  chunkSubject,
  type Description,
  deletedDescription,
  descriptionSchema,
  descriptionSubject,
  type NatsBucket,
  newestDescription,
  newNuid,
  padded,
  purgeChunks,
  replacedKey,
  streamOf,
  subjectsOf,
  writeDescription,
} from './nats-bucket.ts';

/**
 * The metadata key whose value lists, as JSON, the sequence numbers of an object's chunks in the stream. Objects that
 * other clients wrote do not have this key.
 */
const chunkSeqsKey = 'grapevine-chunks';
const chunkSeqsSchema = z.array(z.number().int().min(1));
const digestPrefix = 'SHA-256=';

/**
 * How long the leader of the bucket may take before another server is asked, in milliseconds. Electing a new leader
 * takes seconds.
 */
const leaderMs = 500;
/** Bytes of a chunk. Servers accept messages of 1 MiB by default, and larger chunks save little. */
const usualChunkBytes = 512 * 1024;

export interface NatsObject extends StoredObject {
  /** The hash that the writer has stored for the content; see `matchesDigest`. */
  readonly digest: string | undefined;
}

/** Whether the bytes are the bytes that were written. True for an object without a digest. */
export function matchesDigest({ bytes, digest }: NatsObject): boolean {
  // Clients differ in whether they pad the digest.
  return !digest || padded(digest.replace(digestPrefix, '').replaceAll('=', '')) === sha256Of(bytes);
}

function sha256Of(bytes: Uint8Array): string {
  return padded(createHash('sha256').update(bytes).digest('base64url'));
}

/**
 * Reads an object; undefined if there is none. Any server with a replica can respond, so reads continue while the
 * servers elect a leader. The client library reads through a consumer instead, which NATS may place on a server that
 * has just failed.
 */
export async function readNatsObject(bucket: NatsBucket, name: string): Promise<NatsObject | undefined> {
  const found = await readDescription(bucket, name);
  if (found === null) return undefined;
  const description = descriptionSchema.parse(found.json());
  const { size, deleted, digest } = description;
  if (deleted === true) return undefined;
  if (size > maxObjectBytes) throw new Error(`expected an object of at most ${maxObjectBytes} bytes, found ${size}`);
  const chunks = (await chunksAtSeqs(bucket, description)) ?? (await searchChunks(bucket, description));
  const length = chunks.reduce((sum, { data }) => sum + data.length, 0);
  if (length !== size) {
    // Only the leader can tell lost chunks from the chunks of an object that was replaced meanwhile.
    if ((await newestDescription(bucket, name))?.seq !== found.seq)
      throw new Error(`${name} was changed by another node`);
    return { bytes: new Uint8Array(0), version: `${found.seq}`, digest };
  }
  const bytes = new Uint8Array(size);
  let at = 0;
  for (const { data } of chunks) {
    bytes.set(data, at);
    at += data.length;
  }
  return { bytes, version: `${found.seq}`, digest };
}

/**
 * Stores an object. Rejects if another client has changed it since version `replaces`, or created it if that is
 * undefined.
 */
export async function writeNatsObject(
  bucket: NatsBucket,
  name: string,
  bytes: Uint8Array,
  replaces: string | undefined,
  timeout: number,
): Promise<void> {
  const { found, present } = await readUnchanged(bucket, name, replaces);
  const nuid = newNuid(name);
  const chunkBytes = Math.min(usualChunkBytes, bucket.maxMessageBytes);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, i) =>
    bytes.subarray(i * chunkBytes, (i + 1) * chunkBytes),
  );
  const publish = (chunk: Uint8Array) => bucket.client.publish(chunkSubject(bucket, nuid), chunk, { timeout });
  const stored = await bucket.uploads
    .transfer(bucket.call, chunks, Math.min(chunkBytes, bytes.length), publish)
    .catch(async (error: unknown) => {
      // Removing the uploaded chunks is safe only here, before the object's description is sent. After a failed write
      // of the description, NATS may have stored it anyway, and the object would need these chunks.
      await purgeChunks(bucket, nuid).catch(() => undefined);
      throw error;
    });
  const description = {
    nuid,
    size: bytes.length,
    chunks: chunks.length,
    digest: digestPrefix + sha256Of(bytes),
    deleted: false,
    options: { max_chunk_size: chunkBytes },
    metadata: {
      [chunkSeqsKey]: JSON.stringify(stored.map(({ seq }) => seq)),
      ...(present === undefined ? {} : { [replacedKey]: present.nuid }),
    },
  };
  await writeDescription(bucket, name, description, found);
  if (present !== undefined) await purgeChunks(bucket, present.nuid);
}

/** Deletes an object. Rejects if another client has changed it since `version`. */
export async function deleteNatsObject(bucket: NatsBucket, name: string, version: string): Promise<void> {
  const { found, present } = await readUnchanged(bucket, name, version);
  if (present === undefined) return;
  await writeDescription(bucket, name, deletedDescription(present.nuid), found);
  await purgeChunks(bucket, present.nuid);
}

/** Returns the names of all objects, including deleted objects. */
export async function natsObjectNames(bucket: NatsBucket): Promise<string[]> {
  const prefix = descriptionSubject(bucket, '');
  const subjects = await subjectsOf(bucket, `${prefix}>`);
  return subjects.map((subject) => Buffer.from(subject.slice(prefix.length), 'base64url').toString());
}

/** Returns the version of an object from the leader of the bucket; undefined if there is no object. */
export async function natsObjectVersion(bucket: NatsBucket, name: string): Promise<string | undefined> {
  const found = await newestDescription(bucket, name);
  return found === null || descriptionSchema.parse(found.json()).deleted === true ? undefined : `${found.seq}`;
}

/** Reads a description. Throws if the object does not have this version. */
async function readUnchanged(
  bucket: NatsBucket,
  name: string,
  version: string | undefined,
): Promise<{ readonly found: StoredMsg | null; readonly present: Description | undefined }> {
  const found = await readDescription(bucket, name);
  const present = found === null ? undefined : descriptionSchema.parse(found.json());
  if ((present?.deleted === true ? undefined : found?.seq.toString()) !== version) {
    throw new Error(`${name} was changed by another node`);
  }
  return { found, present };
}

/** Reads the chunks; undefined if some are not where the object was stored, for example after it was copied. */
async function chunksAtSeqs(
  bucket: NatsBucket,
  { nuid, size, metadata }: Description,
): Promise<StoredMsg[] | undefined> {
  const text = metadata?.[chunkSeqsKey];
  if (text === undefined) return undefined;
  const seqs = chunkSeqsSchema.parse(JSON.parse(text));
  const { direct } = bucket.manager;
  const found = await bucket.downloads.transfer(bucket.call, seqs, Math.ceil(size / seqs.length), (seq) =>
    direct.getMessage(streamOf(bucket), { seq }),
  );
  const chunks = found.filter((chunk) => chunk?.subject === chunkSubject(bucket, nuid));
  return chunks.length === seqs.length ? chunks.filter((chunk) => chunk !== null) : undefined;
}

/** Reads chunks one by one from the leader, which has all that exist. */
export async function searchChunks(bucket: NatsBucket, { nuid, size, chunks }: Description): Promise<StoredMsg[]> {
  const found: StoredMsg[] = [];
  let length = 0;
  for (let seq = 1; found.length < chunks && length <= size;) {
    const query = { seq, next_by_subj: chunkSubject(bucket, nuid) };
    const chunk = await bucket.manager.streams.getMessage(streamOf(bucket), query);
    if (chunk === null) break;
    found.push(chunk);
    length += chunk.data.length;
    bucket.call.onProgress(chunk.data.length);
    seq = chunk.seq + 1;
  }
  return found;
}

/**
 * Reads an object's description from the stream's leader, because only that server is sure to have the newest version.
 * If there is no leader, or no response within `leaderMs`, asks any server.
 */
async function readDescription(bucket: NatsBucket, name: string): Promise<StoredMsg | null> {
  const query = { last_by_subj: descriptionSubject(bucket, name) };
  const newest = newestDescription(bucket, name);
  const isLeaderless = (error: unknown): boolean => error instanceof JetStreamApiError && error.status === 503;
  const isAway = await Promise.race([newest.then(() => false, isLeaderless), pause(leaderMs, true)]);
  return isAway ? bucket.manager.direct.getMessage(streamOf(bucket), query) : newest;
}
