/** Changes the postings of a topic together with its totals. */

import { entryLength, type Segment, segmentFirstHlc } from '../log/segment.ts';
import type { Batch } from '../store/batch.ts';
import { unlessCorrupted } from '../store/corruption.ts';
import { type PostingPosition, postingKey, topicKey } from '../store/keys.ts';
import { type FoundEntry, hasSoundClock, treeOf } from '../store/stored-log.ts';
import { encodePosting, newestHlc, postedBytes, postedRecords } from './postings.ts';
import {
  addToDigest,
  decodeTopicRecord,
  digestBytes,
  emptyTopic,
  encodeTopicRecord,
  subtractFromDigest,
  type TopicRecord,
} from './topic-record.ts';

/** The entries of one segment that are visible in one topic. */
export class Posting {
  /** Positions in the segment, ascending. */
  readonly records: number[] = [];
  /** Sum of the entries' ids. */
  readonly digest = new Uint8Array(digestBytes);
  /** Total length of the entries. */
  bytes = 0;

  /** Adds the entry at position `record`, which must be greater than the previous positions. */
  add(record: number, id: Uint8Array, bytes: number): void {
    this.records.push(record);
    addToDigest(this.digest, id);
    this.bytes += bytes;
  }
}

export function postingOf(postings: Map<string, Posting>, topic: string): Posting {
  return postings.get(topic) ?? postings.getOrInsert(topic, new Posting());
}

export function postingOfOne(batch: Batch, { entry, segment }: FoundEntry): Posting {
  const { origin, seq } = entry;
  const posting = new Posting();
  posting.add(seq - segment.firstSeq, treeOf(batch, origin).node(0, seq), entryLength(segment, seq));
  return posting;
}

export function postingPositionOf(segment: Segment): PostingPosition {
  return { hlc: segmentFirstHlc(segment), origin: segment.origin, firstSeq: segment.firstSeq };
}

/**
 * The key of a stored entry's posting. If the time in its segment's head is corrupted, the entry's own time is used.
 */
export function postingPositionOfOne({ entry, segment }: FoundEntry): PostingPosition {
  const position = postingPositionOf(segment);
  return hasSoundClock(segment) ? position : { ...position, hlc: entry.hlc - BigInt(entry.seq - segment.firstSeq) };
}

/** Whether the entry at position `record` of the segment at `position` is visible. */
export function isPosted(batch: Batch, topic: string, position: PostingPosition, record: number): boolean {
  const posted = batch.get('postings', postingKey(topic, position));
  return posted !== undefined && postedRecords(posted).includes(record);
}

/** Adds the posting of a new segment. */
export function addPosting(batch: Batch, topic: string, position: PostingPosition, posting: Posting): void {
  batch.put('postings', postingKey(topic, position), encodePosting(posting.bytes, posting.records));
  countIn(batch, topic, position, posting);
}

/** Adds entries of a segment that may already have a posting. */
export function addToPosting(batch: Batch, topic: string, position: PostingPosition, posting: Posting): void {
  const key = postingKey(topic, position);
  const posted = batch.get('postings', key) ?? encodePosting(0, []);
  const records = Uint8Array.of(...postedRecords(posted), ...posting.records).sort();
  batch.put('postings', key, encodePosting(postedBytes(posted) + posting.bytes, records));
  countIn(batch, topic, position, posting);
}

/** Removes entries from the posting at `position`. Returns false without changes if one of them is not posted. */
export function removeFromPosting(batch: Batch, topic: string, position: PostingPosition, posting: Posting): boolean {
  const key = postingKey(topic, position);
  const posted = batch.get('postings', key) ?? encodePosting(0, []);
  const records = postedRecords(posted);
  const left = records.filter((record) => !posting.records.includes(record));
  if (left.length + posting.records.length !== records.length) return false;
  if (left.length === 0) batch.delete('postings', key);
  else batch.put('postings', key, encodePosting(postedBytes(posted) - posting.bytes, left));
  const totalsKey = topicKey(topic);
  const before = readTopic(batch, topic, totalsKey);
  const digest = before.digest.slice();
  subtractFromDigest(digest, posting.digest);
  const count = before.count - posting.records.length;
  const newest = position.hlc + BigInt(posting.records.at(-1) ?? 0);
  const lastHlc = newest === before.lastHlc ? newestHlc(batch, topic) : before.lastHlc;
  writeTopic(batch, totalsKey, { count, bytes: before.bytes - posting.bytes, digest, lastHlc });
  return true;
}

function countIn(batch: Batch, topic: string, position: PostingPosition, posting: Posting): void {
  const totalsKey = topicKey(topic);
  const before = readTopic(batch, topic, totalsKey);
  const digest = before.digest.slice();
  addToDigest(digest, posting.digest);
  const newest = position.hlc + BigInt(posting.records.at(-1) ?? 0);
  const lastHlc = newest > before.lastHlc ? newest : before.lastHlc;
  const count = before.count + posting.records.length;
  writeTopic(batch, totalsKey, { count, bytes: before.bytes + posting.bytes, digest, lastHlc });
}

/**
 * A corrupted record is treated as missing, because it must not block commits and erasures. The scrub recounts the
 * topic.
 */
export function readTopic(batch: Batch, topic: string, key: Uint8Array): TopicRecord {
  const bytes = batch.get('topics', key);
  return (bytes && unlessCorrupted(() => decodeTopicRecord(topic, bytes))) ?? emptyTopic;
}

/**
 * Deletes the record of a topic without visible messages, so that the table equals the table of a node where the topic
 * never had messages.
 */
export function writeTopic(batch: Batch, key: Uint8Array, record: TopicRecord): void {
  if (record.count <= 0) batch.delete('topics', key);
  else batch.put('topics', key, encodeTopicRecord(record));
}
