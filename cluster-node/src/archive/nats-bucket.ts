/**
 * The layout of a bucket, which all clients of NATS share: a message for each chunk, and a message that describes the
 * object.
 */
import { createHash } from 'node:crypto';
import { type JetStreamClient, type JetStreamManager, JsHeaders, type StoredMsg } from '@nats-io/jetstream';
import { headers, nuid as nextId } from '@nats-io/transport-node';
import { z } from 'zod';
import type { ChunkCall, ChunkWindow } from './chunk-window.ts';

/** A bucket, and how one call reaches it. */
export interface NatsBucket {
  readonly name: string;
  readonly client: JetStreamClient;
  readonly manager: JetStreamManager;
  /** Bytes of the longest message that the servers accept. */
  readonly maxMessageBytes: number;
  readonly downloads: ChunkWindow;
  readonly uploads: ChunkWindow;
  readonly call: ChunkCall;
}

/** What NATS stores about an object. `nuid` names its chunks. */
export const descriptionSchema = z.looseObject({
  nuid: z.string(),
  size: z.number().int().min(0),
  chunks: z.number().int().min(0),
  digest: z.string().optional(),
  deleted: z.boolean().optional(),
  metadata: z.record(z.string(), z.string()).nullish(),
});
export type Description = z.infer<typeof descriptionSchema>;

/** The metadata key whose value is the `nuid` of the version that an object replaced. */
export const replacedKey = 'grapevine-replaced';

/** Reads the message with the newest description from the leader of the bucket. Other servers may be behind. */
export function newestDescription(bucket: NatsBucket, name: string): Promise<StoredMsg | null> {
  return bucket.manager.streams.getMessage(streamOf(bucket), { last_by_subj: descriptionSubject(bucket, name) });
}

/**
 * Stores a description if `previous` is still the newest one. If this rejects, it may have been stored, or may be
 * stored later.
 */
export async function writeDescription(
  bucket: NatsBucket,
  name: string,
  description: Description,
  previous: StoredMsg | null,
): Promise<void> {
  const replacing = headers();
  replacing.set(JsHeaders.RollupHdr, JsHeaders.RollupValueSubject);
  const text = JSON.stringify({ name, bucket: bucket.name, mtime: new Date().toISOString(), ...description });
  await bucket.client.publish(descriptionSubject(bucket, name), text, {
    headers: replacing,
    expect: { lastSubjectSequence: previous?.seq ?? 0 },
  });
}

/** Describes an object that does not exist. */
export function deletedDescription(nuid: string): Description {
  return { nuid, size: 0, chunks: 0, deleted: true };
}

export async function purgeChunks(bucket: NatsBucket, nuid: string): Promise<void> {
  await bucket.manager.streams.purge(streamOf(bucket), { filter: chunkSubject(bucket, nuid) });
}

/**
 * Returns a name for new chunks. It begins with `nuidPrefix`, so that the chunks can be found without a description.
 */
export function newNuid(name: string): string {
  return `${nuidPrefix(name)}.${nextId.next()}`;
}

export function nuidPrefix(name: string): string {
  return createHash('sha256').update(name).digest('hex').slice(0, 24);
}

export async function subjectsOf(bucket: NatsBucket, filter: string): Promise<string[]> {
  const { state, cluster } = await bucket.manager.streams.info(streamOf(bucket), { subjects_filter: filter });
  // Without a leader, a server that is behind may respond.
  if (cluster?.replicas !== undefined && !cluster.leader) throw new Error('the bucket has no leader');
  return Object.keys(state.subjects ?? {});
}

export function streamOf({ name }: NatsBucket): string {
  return `OBJ_${name}`;
}

export function chunkSubject(bucket: NatsBucket, nuid: string): string {
  return `$O.${bucket.name}.C.${nuid}`;
}

export function descriptionSubject(bucket: NatsBucket, name: string): string {
  return `$O.${bucket.name}.M.${padded(Buffer.from(name).toString('base64url'))}`;
}

/** Clients of NATS use base64url with padding. */
export function padded(text: string): string {
  return text.padEnd(Math.ceil(text.length / 4) * 4, '=');
}
