import { decodeEntry } from '@grapevine/shared/log/entry.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import { TransferLimit } from '../background/transfer-limit.ts';
import { type ArchivedRecord, isRecordOf } from '../log/archived-record.ts';
import { encodeBodiless, entryLength, type Segment } from '../log/segment.ts';
import { objectNamed, objectNameOf } from '../store/archive-blocks.ts';
import { encodeStoredSegment } from '../store/archived-segment.ts';
import { unlessCorrupted } from '../store/corruption.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { segmentAt } from '../store/stored-log.ts';
import { overheadBytes } from '../views/reading/segment-cache.ts';
import { type CompleteEntry, isComplete, type StoredEntry } from '../views/stored-entry.ts';
import { type Archive, callMs, maxCallBytes, type OnProgress } from './archive.ts';
import { archiveFailure, isArchiveFailure } from './archive-failure.ts';
import type { Bodies } from './bodies.ts';
import type { BrokenObjects } from './broken-objects.ts';
import { decodeObject, recordIn, type Segments } from './objects.ts';

/** Objects that are fetched at the same time. Each may take 16 MiB of memory. */
const maxFetches = 4;
/** More objects are fetched at once if they are small: each message of a quiet topic may be in another object. */
const maxSmallFetches = 16;
const smallBytes = 1024 * 1024;
/**
 * The most fetches that may wait for their turn. Additional reads fail at once, because their callers would give up
 * before their turn came.
 */
const maxWaiting = 4_096;
/**
 * While the archive has returned nothing for `stalledMs`, only this many reads wait for it, and additional reads fail
 * at once. Each waiting read occupies one of the 64 connections that a BFF has for all its reads.
 */
const maxStalledReads = 16;
const stalledMs = 1_000;
/** Time after which progress no longer extends the wait of a read, in milliseconds: the longest timeout of a BFF. */
const maxWaitMs = 120_000;
/** Size of the cache in bytes. Readers of a topic need the same objects for several pages. */
const maxCachedBytes = 32 * 1024 * 1024;
/** Milliseconds between two log lines about failed reads. During an outage, every read of an old message fails. */
const logEveryMs = 60_000;
/** The most broken objects that a node's report lists by name. `grapevine fsck --archive` lists all of them. */
const maxNamed = 10;

interface Cached {
  readonly segments: Segments;
  readonly bytes: number;
}

/** A fetch that waits for its turn. */
interface Waiting {
  readonly name: string;
  readonly start: () => void;
  /** Whether the object is small. It is computed only when needed, because that reads the whole block from disk. */
  isSmall?: boolean;
}

export interface ArchiveReaderParts {
  readonly archive: Pick<Archive, 'get'>;
  readonly data: KeyValueReader;
  readonly broken: Pick<BrokenObjects, 'has' | 'names' | 'suspect'>;
  readonly hash: TreeHash;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Reads archived bodies and verifies them against the hashes that stayed on the node. */
export class ArchiveReader implements Bodies {
  /** Counts since the start. */
  readonly counts = { objects: 0, bytes: 0, refused: 0, failures: 0 };
  readonly #parts: ArchiveReaderParts;
  /** Least recently used first. */
  readonly #cached = new Map<string, Cached>();
  #cachedBytes = 0;
  readonly #fetches = new Map<string, Promise<Segments>>();
  readonly #waiting: Waiting[] = [];
  #running = 0;
  /** Reads that wait for objects. */
  #reads = 0;
  /**
   * One callback for each waiting read whose caller has passed `onProgress`. Whenever any fetch makes progress, the
   * callback extends the time limit of its read.
   */
  readonly #patient = new Set<OnProgress>();
  /**
   * Since when this node has been waiting for a response of the archive; undefined if no fetch is waiting for a
   * response.
   */
  #owesSinceMs: number | undefined;
  #failedAtMs = Number.NEGATIVE_INFINITY;
  #loggedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ArchiveReaderParts) {
    this.#parts = parts;
  }

  async complete(items: readonly StoredEntry[], onProgress?: () => void): Promise<CompleteEntry[]> {
    const groups = new Map<Segment, StoredEntry[]>();
    const newest = new Map<string, Segment>();
    for (const item of items) {
      if (isComplete(item)) continue;
      const { origin, seq } = item.entry;
      // A page often has several messages of one segment.
      const known = newest.get(origin);
      const local = known !== undefined && hasEntry(known, seq) ? known : this.#local(origin, seq);
      if (local === undefined) continue;
      newest.set(origin, local);
      groups.getOrInsert(local, []).push(item);
    }
    const fetchAll = (): Promise<CompleteEntry[][]> =>
      Promise.all(Array.from(groups, ([local, group]) => this.#fetchEntries(local, group)));
    const isCached = groups.keys().every((local) => this.#cached.has(this.#nameOf(local)));
    const fetched = await (isCached ? fetchAll() : this.#waitFor(fetchAll, onProgress));
    const found = new Map(fetched.flat().map((item) => [item.id, item]));
    return items.flatMap((item) => (isComplete(item) ? item : (found.get(item.id) ?? [])));
  }

  ready(item: StoredEntry): CompleteEntry | undefined {
    if (isComplete(item)) return item;
    const local = this.#local(item.entry.origin, item.entry.seq);
    return local && this.#ifFetched(local, (segments) => this.#entryIn(segments, local, item));
  }

  /**
   * Returns the bytes of a segment as its origin signed it. If the bodies are not cached yet, starts to fetch them and
   * returns undefined. If the segment's object is broken, returns the segment without the bodies, so that a peer gets
   * the rest of the log.
   */
  segment(local: Segment): Uint8Array | undefined {
    const name = objectNameOf(this.#parts.data, local);
    if (name === undefined) return undefined;
    const { broken } = this.#parts;
    if (broken.has(name) && !this.#cached.has(name)) return encodeBodiless(local);
    const restored = this.#ifFetched(local, (segments) => this.#restore(segments, local));
    return restored ?? (broken.has(name) ? encodeBodiless(local) : undefined);
  }

  brokenObjects(): string[] {
    return this.#parts.broken.names(maxNamed);
  }

  async fetchSegment(origin: string, seq: number): Promise<boolean> {
    const local = this.#local(origin, seq);
    if (local?.records.some(({ kind }) => kind === 'archived') !== true) return false;
    this.#restore(await this.#segmentsFor(local), local);
    return true;
  }

  /** Empties the cache. Call it after bodies were erased. */
  clear(): void {
    this.#cached.clear();
    this.#cachedBytes = 0;
  }

  #local(origin: string, seq: number): Segment | undefined {
    return segmentAt(this.#parts.data, origin, seq);
  }

  /** Runs a read that needs the archive. Its time limit includes the wait for its turn. */
  async #waitFor<Result>(read: () => Promise<Result>, onProgress: (() => void) | undefined): Promise<Result> {
    const { clock } = this.#parts;
    const owedMs = clock.monotonicMs() - (this.#owesSinceMs ?? Number.POSITIVE_INFINITY);
    if (this.#reads >= maxStalledReads && owedMs >= stalledMs) throw archiveFailure('it does not respond');
    const { promise: late, reject } = Promise.withResolvers<never>();
    using limit = new TransferLimit(clock, callMs, maxCallBytes);
    limit.signal.addEventListener('abort', () => reject(archiveFailure(`no response within ${callMs / 1_000} s`)));
    const untilMs = clock.monotonicMs() + maxWaitMs;
    const extend: OnProgress = (bytes) => {
      if (clock.monotonicMs() >= untilMs) return;
      limit.passed(bytes);
      onProgress?.();
    };
    if (onProgress !== undefined) this.#patient.add(extend);
    this.#reads += 1;
    try {
      return await Promise.race([late, read()]);
    } finally {
      this.#reads -= 1;
      this.#patient.delete(extend);
    }
  }

  async #fetchEntries(local: Segment, items: readonly StoredEntry[]): Promise<CompleteEntry[]> {
    const segments = await this.#segmentsFor(local);
    // Some of the messages may have been erased during the fetch.
    const now = this.#local(local.origin, local.firstSeq);
    const left = items.filter(({ entry: { seq } }) => now === undefined || entryLength(now, seq) > 0);
    return left.map((item) => this.#entryIn(segments, local, item));
  }

  #entryIn(segments: Segments, local: Segment, { id, entry: { seq } }: StoredEntry): CompleteEntry {
    const bytes = this.#recordIn(segments, local, seq, Uint8Array.fromHex(id));
    // Without a copy, one short message would keep the whole object in memory.
    return { id, entry: decodeEntry(new Uint8Array(bytes)) };
  }

  /** Returns the bytes of a segment as its origin signed it, without what was erased since. */
  #restore(segments: Segments, local: Segment): Uint8Array {
    const restored = (record: ArchivedRecord, i: number) => {
      const bytes = this.#recordIn(segments, local, local.firstSeq + i, record.leafHash);
      return { kind: 'entry', bytes } as const;
    };
    const records = local.records.map((record, i) => (record.kind === 'archived' ? restored(record, i) : record));
    return encodeStoredSegment({ ...local, records });
  }

  #recordIn(segments: Segments, local: Segment, seq: number, leafHash: Uint8Array): Uint8Array {
    const record = recordIn(segments, local, seq, leafHash, this.#parts.hash);
    const own = local.records[seq - local.firstSeq];
    if (record !== undefined && (own?.kind !== 'archived' || isRecordOf(own, record.bytes))) return record.bytes;
    this.counts.refused += 1;
    const name = this.#nameOf(local);
    // The archive may have a correct copy next time.
    this.#forget(name);
    this.#parts.broken.suspect(name, true);
    const failure = archiveFailure(`its object ${name} lacks entry ${seq} or has other bytes for it`);
    this.#logFailure(failure);
    throw failure;
  }

  #forget(name: string): void {
    this.#cachedBytes -= this.#cached.get(name)?.bytes ?? 0;
    this.#cached.delete(name);
  }

  #logFailure(error: unknown): void {
    const { clock, logger } = this.#parts;
    if (clock.monotonicMs() - this.#loggedAtMs < logEveryMs) return;
    this.#loggedAtMs = clock.monotonicMs();
    logger.warn({ reason: error instanceof Error ? error.message : String(error) }, 'reading from the archive failed');
  }

  /** Returns undefined if the object of a segment is not in memory or cannot be used. The caller tries again later. */
  #ifFetched<Result>(local: Segment, use: (segments: Segments) => Result): Result | undefined {
    try {
      const name = this.#nameOf(local);
      const cached = this.#cached.get(name);
      if (cached !== undefined) return use(this.#use(name, cached));
      this.#fetch(name).catch(() => undefined);
    } catch (error) {
      if (!isArchiveFailure(error)) throw error;
    }
    return undefined;
  }

  async #segmentsFor(local: Segment): Promise<Segments> {
    const name = this.#nameOf(local);
    const cached = this.#cached.get(name);
    return cached === undefined ? this.#fetch(name) : this.#use(name, cached);
  }

  #nameOf(local: Segment): string {
    const name = objectNameOf(this.#parts.data, local);
    if (name !== undefined) return name;
    throw archiveFailure(`a part of the log of ${local.origin} is being repaired`);
  }

  #use(name: string, cached: Cached): Segments {
    this.#cached.delete(name);
    this.#cached.set(name, cached);
    return cached.segments;
  }

  #fetch(name: string): Promise<Segments> {
    const known = this.#fetches.get(name);
    if (known !== undefined) return known;
    const fetched = this.#getInTurn(name)
      .catch((error: unknown) => {
        this.counts.failures += 1;
        this.#logFailure(error);
        throw error;
      })
      .finally(() => this.#fetches.delete(name));
    this.#fetches.set(name, fetched);
    return fetched;
  }

  async #getInTurn(name: string): Promise<Segments> {
    if (this.#waiting.length >= maxWaiting) throw archiveFailure('too many reads are waiting for it');
    const { promise: turn, resolve: start } = Promise.withResolvers<void>();
    this.#waiting.push({ name, start });
    if (!this.#startNext()) await turn;
    try {
      return await this.#get(name);
    } finally {
      this.#running -= 1;
      while (this.#startNext());
    }
  }

  /** Gives the first waiting fetch its turn, if the limits on concurrent fetches allow that. */
  #startNext(): boolean {
    const [next] = this.#waiting;
    if (next === undefined || this.#running >= maxSmallFetches) return false;
    if (this.#running >= maxFetches) {
      next.isSmall ??= this.#isSmall(next.name);
      if (!next.isSmall) return false;
    }
    this.#running += 1;
    this.#waiting.shift();
    next.start();
    return true;
  }

  #isSmall(name: string): boolean {
    const object = unlessCorrupted(() => objectNamed(this.#parts.data, name));
    let bytes = 0;
    for (const segment of object?.segments ?? []) {
      for (const i of segment.records.keys()) bytes += entryLength(segment, segment.firstSeq + i);
    }
    return object !== undefined && bytes <= smallBytes;
  }

  async #get(name: string): Promise<Segments> {
    const { archive, broken, clock } = this.#parts;
    // After a pause in the reads, an earlier failure says nothing about the archive.
    if (this.#running === 1 && clock.monotonicMs() - this.#failedAtMs >= callMs) this.#owesSinceMs = undefined;
    this.#owesSinceMs ??= clock.monotonicMs();
    const onProgress: OnProgress = (bytes) => {
      for (const extend of this.#patient) extend(bytes);
    };
    const found = await archive.get(name, onProgress).catch((error: unknown) => {
      this.#failedAtMs = clock.monotonicMs();
      broken.suspect(name, false);
      throw error;
    });
    this.#owesSinceMs = this.#running > 1 ? clock.monotonicMs() : undefined;
    if (found === undefined) {
      broken.suspect(name, true);
      throw archiveFailure(`it has no object ${name}`);
    }
    this.counts.objects += 1;
    this.counts.bytes += found.bytes.length;
    const { segments } = decodeObject(found);
    let bytes = found.bytes.buffer.byteLength;
    for (const { records } of segments.values()) bytes += overheadBytes.segment + records.length * overheadBytes.record;
    this.#cached.set(name, { segments, bytes });
    this.#cachedBytes += bytes;
    for (const oldest of this.#cached.keys()) {
      if (this.#cachedBytes <= maxCachedBytes || this.#cached.size === 1) break;
      this.#forget(oldest);
    }
    return segments;
  }
}

function hasEntry({ firstSeq, head }: Segment, seq: number): boolean {
  return seq >= firstSeq && seq < head.size;
}
