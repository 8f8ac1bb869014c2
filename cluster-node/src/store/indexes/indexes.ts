import { rebuildAdvice } from '@grapevine/shared/contracts/cluster/rebuild-advice.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { ByteReader, ByteWriter, equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import { leafOf } from '../../log/segment.ts';
import { nodeTreeHash, sha256 } from '../../network/crypto/node-tree-hash.ts';
import type { Batch } from '../batch.ts';
import { corrupted, readStored, unlessCorrupted } from '../corruption.ts';
import { encodedSize, readHeads } from '../head-record.ts';
import type { KeyValueReader } from '../key-value.ts';
import { everything, metaKey, seqOfKey, seqsFrom } from '../keys.ts';
import type { EntryRange } from '../quarantine.ts';
import { decodeStoredSegment, entriesLeftIn, storedLeaves } from '../stored-log.ts';
import { maxMemtableRecords } from './memtable.ts';
import { maxOrigins, Ordinals } from './ordinals.ts';
import { PositionIndex } from './position-index.ts';
import type { IndexedPosition } from './position-record.ts';
import { isManifestKey } from './run-manifest.ts';
import { spentKeysFrom } from './spent-keys.ts';

/**
 * Messages whose index records are only in memory. A larger number means fewer runs to search, but longer flushes,
 * during which all commits wait (about 2 ms for this number). It also means a longer start, because a start reads these
 * messages again.
 */
export const recentMessages = 4096;
const checkpointKey = metaKey('checkpoint');

/** The numbers of the two indexes in the table `runs`. */
export const idsIndex = 0;
export const keysIndex = 1;
export const indexNumbers = [idsIndex, keysIndex];

/** The two indexes from hashes to log positions: by message id, and by author and idempotency key. */
export class Indexes {
  readonly ids = new PositionIndex(idsIndex, recentMessages, { mostlyNew: false });
  readonly keys = new PositionIndex(keysIndex, recentMessages, { mostlyNew: true });
  /** A position in the indexes names its origin by one of these numbers. */
  readonly ordinals = new Ordinals();
  #recent = 0;
  #flushes = 0;

  /** How often the records in memory were flushed to disk. */
  get flushes(): number {
    return this.#flushes;
  }

  /** Reserves space for the records of up to 256 more messages. Flushes first if there is not enough. */
  reserve(batch: Batch, messages: number): void {
    if (this.#recent + messages > recentMessages) this.flush(batch);
    this.#recent += messages;
  }

  /** Flushes the records in memory to disk, so that a start does not have to read them from the logs. */
  flush(batch: Batch): void {
    this.#flushes += 1;
    this.ids.flush(batch, this.#flushes);
    this.keys.flush(batch, this.#flushes);
    batch.put('meta', checkpointKey, encodeCheckpoint(batch));
    this.#recent = 0;
  }

  /** Rebuilds the manifests that are corrupted, and returns their number. */
  repairManifests(batch: Batch): number {
    const repaired = [this.ids, this.keys].filter((index) => index.repairManifest(batch)).length;
    // The Bloom filters in memory are brought up to date only by a flush.
    if (repaired > 0) this.flush(batch);
    return repaired;
  }

  /**
   * `lost` is a batch that is discarded. This copies the records that flushes have written to `lost` into `batch`,
   * because those records are no longer in memory. Records of messages that are discarded with `lost` do no harm.
   */
  keepFlushed(lost: Batch, batch: Batch): void {
    for (const change of lost.changesTo('runs')) batch.add(change);
    for (const { key, value } of lost.changesTo('meta')) {
      if (value !== undefined && isManifestKey(key)) batch.put('meta', key, value);
    }
    batch.put('meta', checkpointKey, encodeCheckpoint(batch));
  }

  /** Drops the records of the first `flushes` flushes from memory, because they are visible in `flushed` now. */
  settle(flushes: number, flushed: KeyValueReader): void {
    this.ids.settle(flushes, flushed);
    this.keys.settle(flushes, flushed);
  }

  /**
   * Rebuilds the records in memory from the flushed logs, starting at the last checkpoint. Loads every id that the tree
   * or a segment still has, and throws `DataCorruption` if the ids do not fit.
   */
  load(reader: KeyValueReader): void {
    // Read first: if the database is closed, the records in memory have to stay for later reads.
    const checkpoint = readCheckpoint(reader);
    const heads = readHeads(reader);
    this.ids.clear();
    this.keys.clear();
    this.ordinals.load(reader);
    for (const { ordinal, head } of heads) {
      const range = { origin: head.origin, firstSeq: checkpoint.get(head.origin) ?? 0, endSeq: head.size };
      const { leaves, keyHashes } = hashesInSegments(reader, range);
      for (const [seq, id] of storedLeaves(reader, range)) {
        addLoaded(this.ids, id, { ordinal, seq });
        if (equalBytes(leaves.get(seq) ?? id, id)) leaves.delete(seq);
      }
      // For the remaining leaves, either the tree or the segment is corrupted. With both ids in the index, a search for
      // the message finds the corruption. Otherwise an erasure would conclude that the message is gone.
      for (const [seq, id] of leaves) addLoaded(this.ids, id, { ordinal, seq });
      for (const [seq, hash] of keyHashes) addLoaded(this.keys, hash, { ordinal, seq });
    }
    // After corruption, this number can exceed `recentMessages`. The next commit then flushes first.
    this.#recent = Math.max(this.ids.recentRecords, this.keys.recentRecords);
  }
}

function addLoaded(index: PositionIndex, hash: Uint8Array, position: IndexedPosition): void {
  if (index.recentRecords === maxMemtableRecords) {
    const finding = `Checkpoint of the indexes: expected at most ${maxMemtableRecords} later ids, found more.`;
    throw corrupted(`${finding} ${rebuildAdvice()}`);
  }
  index.add(hash, position);
}

/**
 * The ids and the hashes of idempotency keys in a range of a log, by seq. Spent keys are included. A segment that
 * cannot be decoded is left out, so that the node can start. A repair adds its entries later.
 */
function hashesInSegments(reader: KeyValueReader, { origin, firstSeq, endSeq }: EntryRange) {
  const leaves = new Map<number, Uint8Array>();
  const keyHashes = new Map(spentKeysFrom(reader, origin, firstSeq).map(({ seq, keyHash }) => [seq, keyHash]));
  for (const [key, bytes] of reader.range('segments', seqsFrom(origin, firstSeq))) {
    // Without a checkpoint, the range is the whole log. No index could load that many ids.
    if (leaves.size > maxMemtableRecords) break;
    unlessCorrupted(() => {
      const segment = decodeStoredSegment(origin, seqOfKey(key), bytes);
      for (const [i, record] of segment.records.entries()) {
        leaves.set(segment.firstSeq + i, leafOf(nodeTreeHash, record));
      }
      for (const { seq, author, idempotencyKey } of entriesLeftIn(segment)) {
        if (idempotencyKey !== undefined) keyHashes.set(seq, hashOfKey(author, idempotencyKey));
      }
    });
  }
  const inRange = (hashes: Map<number, Uint8Array>) => new Map(hashes.entries().filter(([seq]) => seq < endSeq));
  return { leaves: inRange(leaves), keyHashes: inRange(keyHashes) };
}

/** The hash under which an author's idempotency key is indexed. */
export function hashOfKey(author: string, idempotencyKey: NonNullable<LocalEntry['idempotencyKey']>): Uint8Array {
  return sha256(`${author}\0${idempotencyKey}`);
}

/** How far the runs cover the log of each origin: `(origin 16 · size u48) × origins`. */
function encodeCheckpoint(reader: KeyValueReader): Uint8Array {
  const writer = new ByteWriter(maxOrigins * 22);
  for (const [origin, record] of reader.range('heads', everything)) {
    writer.bytes(origin);
    writer.bytes(encodedSize(record));
  }
  return writer.finish();
}

function readCheckpoint(reader: KeyValueReader): Vector {
  const sizes = new Map<string, number>();
  const bytes = reader.get('meta', checkpointKey);
  if (bytes === undefined) return sizes;
  return readStored('Checkpoint of the indexes', () => {
    const fields = new ByteReader(bytes);
    while (fields.remaining > 0) sizes.set(toHex(fields.bytes(16)), fields.u48());
    return sizes;
  });
}
