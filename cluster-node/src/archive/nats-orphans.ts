/** Finds and removes chunks that no description refers to. */
import { maxObjectBytes, type Orphan } from './archive.ts';
import {
  chunkSubject,
  deletedDescription,
  descriptionSchema,
  type NatsBucket,
  newestDescription,
  newNuid,
  nuidPrefix,
  purgeChunks,
  replacedKey,
  streamOf,
  subjectsOf,
  writeDescription,
} from './nats-bucket.ts';
import { searchChunks } from './nats-object.ts';

/** Runs requests with a time limit. A search of a large bucket needs many. */
export type WithBucket = <Result>(run: (bucket: NatsBucket) => Promise<Result>) => Promise<Result>;

/** Descriptions that are read at the same time: enough to hide the latency, too few to delay reads of clients. */
const batchDescriptions = 32;

/**
 * Removes the chunks of an object that its description does not refer to. `others` are additional chunks that were
 * written for it.
 */
export async function purgeOrphansOf(bucket: NatsBucket, name: string, others: readonly string[] = []): Promise<void> {
  const written = [...others, ...(await nuidsOf(bucket, `${nuidPrefix(name)}.*`))];
  const found = await newestDescription(bucket, name);
  const description = found === null ? deletedDescription(newNuid(name)) : descriptionSchema.parse(found.json());
  const { nuid, deleted, metadata } = description;
  const orphans = written.filter((other) => other !== nuid);
  // A description that refers to these chunks may still be on its way. Its write expects the present description, so
  // storing the present description again makes NATS refuse the write.
  if (orphans.length > 0) await writeDescription(bucket, name, description, found);
  const replaced = found !== null && deleted === true ? nuid : metadata?.[replacedKey];
  for (const orphan of new Set([...orphans, replaced])) if (orphan !== undefined) await purgeChunks(bucket, orphan);
}

/** Reads all descriptions of a bucket, and returns the chunks that none of them refers to. */
export async function* findOrphans(withBucket: WithBucket): AsyncGenerator<Orphan> {
  // Chunks are listed before descriptions, because they are written in that order.
  const orphans = new Set(await withBucket((bucket) => nuidsOf(bucket, '>')));
  const subjects = await withBucket((bucket) => subjectsOf(bucket, `$O.${bucket.name}.M.>`));
  for (let i = 0; i < subjects.length; i += batchDescriptions) {
    const batch = subjects.slice(i, i + batchDescriptions);
    const used = await withBucket((bucket) => Promise.all(batch.map((subject) => usedNuid(bucket, subject))));
    for (const nuid of used) if (nuid !== undefined) orphans.delete(nuid);
  }
  for (const nuid of orphans) {
    const chunks = await withBucket((bucket) => searchChunks(bucket, { nuid, size: maxObjectBytes, chunks: Infinity }));
    const last = chunks.at(-1);
    if (last === undefined) continue;
    yield {
      bytes: Buffer.concat(chunks.map(({ data }) => data)),
      writtenMs: last.time.getTime(),
      remove: (name) =>
        withBucket((bucket) => (name === undefined ? purgeChunks(bucket, nuid) : purgeOrphansOf(bucket, name, [nuid]))),
    };
  }
}

async function usedNuid(bucket: NatsBucket, subject: string): Promise<string | undefined> {
  const found = await bucket.manager.streams.getMessage(streamOf(bucket), { last_by_subj: subject });
  if (found === null) throw new Error(`the description ${subject} has disappeared`);
  const { nuid, deleted } = descriptionSchema.parse(found.json());
  return deleted === true ? undefined : nuid;
}

async function nuidsOf(bucket: NatsBucket, pattern: string): Promise<string[]> {
  const subjects = await subjectsOf(bucket, chunkSubject(bucket, pattern));
  return subjects.map((subject) => subject.slice(chunkSubject(bucket, '').length));
}
