import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import {
  decodeRecord,
  entryBytesAt,
  isPrunedRange,
  leafOf,
  type Segment,
  type SegmentRecord,
} from '../../log/segment.ts';
import { hashIn, locate } from '../../log/tiles.ts';
import { unlessMalformed } from '../../log/unless-malformed.ts';
import { corrupted, readStored } from '../../store/corruption.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { seqKey, seqOfKey, tileKey } from '../../store/keys.ts';
import { segmentAt, segmentFrom, treeOf, withCheckedClock } from '../../store/stored-log.ts';
import type { StoredEntry } from '../stored-entry.ts';
import { decodedBytes } from './decoded-bytes.ts';

/** Maximum size of the cache in bytes. It is meant for the pages being read, not for a share of the data. */
const maxCachedBytes = 8 * 1024 * 1024;
/** Approximate memory of the objects that describe a segment, and each of its records. */
export const overheadBytes = { segment: 2_000, record: 200 };
/** Approximate memory of one `CachedSegment` before anything is decoded, in bytes. */
const slotBytes = 500;

/**
 * Whether an entry will probably be read again soon. If not, it would evict entries that are read again, and live just
 * long enough for the garbage collector to copy it.
 */
export type Reuse = 'likely' | 'unlikely';

interface CachedSegment {
  readonly origin: string;
  readonly firstSeq: number;
  /** If false, the segment stays cached only while it is the most recently used segment. */
  readonly isKept: boolean;
  /** Undefined while only single entries were read. */
  whole: Segment | undefined;
  /** The memory that the cached segment keeps alive. Grows as entries are decoded. */
  bytes: number;
  /** Decoded entries by sequence number; null for erased entries. */
  readonly entries: Map<number, StoredEntry | null>;
}

/**
 * Caches recently read entries. The messages of a page often lie in many segments, between the messages of other
 * topics. So a segment is only decoded and kept as a whole if it is asked for, or if several of its entries are read in
 * a row.
 */
export class SegmentCache {
  readonly #reader: KeyValueReader;
  readonly #hash: TreeHash;
  /** Least recently used first. */
  readonly #segments = new Map<string, CachedSegment>();
  /** The most recently used segment: readers take one entry after another. */
  #latest: CachedSegment | undefined;
  #bytes = 0;
  #loadedBytes = 0;
  /** The segment of each origin in which an entry was last looked up without knowing its start. */
  readonly #lookedUp = new Map<string, { readonly firstSeq: number; readonly endSeq: number }>();
  /** The tile of the tree that was read last. Most entries of a page have their ids in the same few tiles. */
  #tile: { readonly origin: string; readonly tile: number; readonly bytes: Uint8Array | undefined } | undefined;

  constructor(reader: KeyValueReader, hash: TreeHash) {
    this.#reader = reader;
    this.#hash = hash;
  }

  /** The size of all entries that were not in the cache, and so had to be decoded and checked. */
  get loadedBytes(): number {
    return this.#loadedBytes;
  }

  /**
   * Entry `seq` of the segment of `origin` that starts at `firstSeq`; `undefined` if it has been erased. Throws
   * `DATA_DAMAGED` if its bytes do not match the tree, so a corrupted entry is never returned.
   */
  entry(origin: string, firstSeq: number, seq: number, reuse: Reuse = 'likely'): StoredEntry | undefined {
    const previous = this.#latest;
    const cached = this.#cached(origin, firstSeq, reuse);
    const known = cached.entries.get(seq);
    if (known !== undefined) return known ?? undefined;
    const lone = cached.whole === undefined && cached !== previous ? this.#loneRecord(cached, seq) : undefined;
    const record = lone ?? this.#whole(cached).records[seq - firstSeq];
    if (record === undefined || record.kind === 'erased') return void cached.entries.set(seq, null);
    const entry = readStored(`Entry ${origin}/${seq}`, () => decodeRecord(record), { origin, seq });
    const stored = { id: this.#provenId(record, origin, seq), entry };
    cached.entries.set(seq, stored);
    if (record.kind === 'entry') this.#loadedBytes += record.bytes.length;
    this.#charge(cached, decodedBytes(entry) + (lone?.bytes.length ?? 0));
    return stored;
  }

  /**
   * The start of the segment that contains entry `seq`; `undefined` if the log is shorter. Neighbours are usually
   * looked up one after another. Throws `DATA_DAMAGED` if the segment cannot be read.
   */
  startOf(origin: string, seq: number): number | undefined {
    const last = this.#lookedUp.get(origin);
    if (last !== undefined && seq >= last.firstSeq && seq < last.endSeq) return last.firstSeq;
    const segment = segmentAt(this.#reader, origin, seq);
    if (segment === undefined) return undefined;
    const { firstSeq, head } = segment;
    this.#lookedUp.set(origin, { firstSeq, endSeq: head.size });
    return firstSeq;
  }

  /** Throws `DATA_DAMAGED` if `origin` has no segment that starts at `firstSeq`. */
  segment(origin: string, firstSeq: number): Segment {
    return this.#whole(this.#cached(origin, firstSeq, 'likely'));
  }

  /** Drops the segment with this key in the table `segments` from the cache, because it has changed. */
  forget(key: Uint8Array): void {
    const origin = toHex(key.subarray(0, originLength));
    this.#lookedUp.delete(origin);
    this.#tile = undefined;
    this.#latest = undefined;
    const name = nameOf(origin, seqOfKey(key));
    const cached = this.#segments.get(name);
    if (cached === undefined) return;
    this.#segments.delete(name);
    this.#bytes -= cached.bytes;
  }

  /** Undefined for anything but an entry with its body. Decoding the whole segment then tells what the record is. */
  #loneRecord({ origin, firstSeq, isKept }: CachedSegment, seq: number) {
    const segment = this.#reader.get('segments', seqKey(origin, firstSeq));
    const bytes = segment && unlessMalformed(() => entryBytesAt(segment, seq - firstSeq));
    // A view would keep the whole segment in memory.
    return bytes && ({ kind: 'entry', bytes: isKept ? new Uint8Array(bytes) : bytes } as const);
  }

  #whole(cached: CachedSegment): Segment {
    if (cached.whole !== undefined) return cached.whole;
    const whole = segmentFrom(this.#reader, cached.origin, cached.firstSeq);
    // Readers find a segment's messages by the time in its head, and pass a pruned range by its size. A segment of
    // erased entries needs neither, and its check would cost a signature.
    if (isPrunedRange(whole) || whole.records.some(({ kind }) => kind !== 'erased')) withCheckedClock(whole);
    cached.whole = whole;
    // A segment may be a view of a larger buffer, which stays in memory as a whole.
    const { bytes, records } = whole;
    this.#charge(cached, bytes.buffer.byteLength + overheadBytes.segment + records.length * overheadBytes.record);
    return whole;
  }

  #provenId(record: SegmentRecord, origin: string, seq: number): string {
    const id = leafOf(this.#hash, record);
    const { group, tile, offset } = locate(0, seq);
    if (this.#tile?.origin !== origin || this.#tile.tile !== tile || !hashIn(this.#tile.bytes, offset)) {
      this.#tile = { origin, tile, bytes: this.#reader.get('tiles', tileKey(origin, group, tile)) };
    }
    const known = hashIn(this.#tile.bytes, offset);
    // The tree may have been repaired since the tile was read.
    const leaf = known !== undefined && equalBytes(known, id) ? known : treeOf(this.#reader, origin).node(0, seq);
    if (equalBytes(leaf, id)) return toHex(id);
    throw corrupted(`Entry ${origin}/${seq}: expected the id ${toHex(leaf)}, found other bytes.`, { origin, seq });
  }

  #cached(origin: string, firstSeq: number, reuse: Reuse): CachedSegment {
    const latest = this.#latest;
    if (latest?.firstSeq === firstSeq && latest.origin === origin) return latest;
    const key = nameOf(origin, firstSeq);
    const known = this.#segments.get(key);
    const cached = known ?? {
      origin,
      firstSeq,
      isKept: reuse === 'likely',
      whole: undefined,
      bytes: 0,
      entries: new Map(),
    };
    this.#latest = cached;
    if (!cached.isKept) return cached;
    this.#segments.delete(key);
    this.#segments.set(key, cached);
    if (known === undefined) this.#charge(cached, slotBytes);
    return cached;
  }

  /** Charges more memory to the most recently used segment, and evicts other segments to free space. */
  #charge(latest: CachedSegment, bytes: number): void {
    if (!latest.isKept) return;
    latest.bytes += bytes;
    this.#bytes += bytes;
    if (this.#bytes <= maxCachedBytes) return;
    for (const [key, oldest] of this.#segments) {
      if (this.#bytes <= maxCachedBytes || oldest === latest) return;
      this.#segments.delete(key);
      this.#bytes -= oldest.bytes;
    }
  }
}

function nameOf(origin: string, firstSeq: number): string {
  return `${origin}/${firstSeq}`;
}
