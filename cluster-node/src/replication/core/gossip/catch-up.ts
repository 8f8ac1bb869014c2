import type { Segment } from '../../../log/segment.ts';
import type { MemberDigest } from '../../../network/wire/messages.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import type { LogTips } from '../commits/log-tips.ts';
import type { ReplicaEffect } from '../events.ts';
import type { FlushedLog } from '../flushed-log.ts';
import type { ReceivedSegments } from './puller.ts';

/**
 * Timeout for the next chunk (256 KiB) of a stream, in milliseconds. If a stream is slower than that, pulling datagrams
 * is faster.
 */
const timeoutMs = 5_000;
/**
 * No data is pulled while a stream brings data. But if a chunk is late by this many milliseconds, other peers are asked
 * too, because the stream's peer may have promised entries that it does not have.
 */
const lateMs = 500;
/** Time in milliseconds before another stream is requested from a peer whose stream broke or brought nothing. */
const retryMs = 5_000;
/**
 * The next chunk is requested while fewer bytes than this (two chunks) wait for a commit. The disk then never waits for
 * the network, and commits stay small enough not to delay publishes and reads.
 */
const maxStagedBytes = 512 * 1024;
/**
 * The stream ends after this many consecutive chunks (4 MiB) without usable segments. Otherwise a peer could keep this
 * node from its other peers by sending known or incomplete segments.
 */
const maxUselessChunks = 16;
/**
 * Maximum number of origins in one stream: as many as a consistency token contains. The next stream brings the
 * remaining origins.
 */
const maxOrigins = 1_024;
/**
 * The average size of an entry is a moving average: each new segment multiplies the weight of the earlier segments by
 * this factor.
 */
const decay = 0.9;

/**
 * A peer that is ahead in a log by at most this many entries is not treated as having a backlog of that log. In a busy
 * log, any peer can be that far ahead for a moment.
 */
const fewEntries = 64;

/** The open stream. */
interface Stream {
  readonly id: number;
  readonly peer: MemberDigest;
  readonly startedAtMs: number;
  /** Number of entries that this node was missing when the stream began, according to the peer. */
  readonly lacking: number;
  /** The peer's sizes of those logs. */
  readonly sizes: ReadonlyMap<string, number>;
  entries: number;
  bytes: number;
  /** Consecutive chunks without usable segments. */
  uselessChunks: number;
  /** The deadline for the next chunk. Infinite while no chunk is requested. */
  dueMs: number;
  /** Origins whose bodies the peer does not send. Other peers have to be asked for these bodies. */
  readonly withheld: Set<string>;
}

/** The progress of a catch-up. */
export interface CatchUpProgress {
  /** The peer's name. */
  readonly from: string;
  readonly entries: number;
  readonly of: number;
  readonly bytes: number;
  readonly elapsedMs: number;
}

export interface CatchUpPorts {
  readonly tips: LogTips;
  readonly flushed: FlushedLog;
  readonly emit: (effect: ReplicaEffect) => void;
}

/**
 * Streams missing segments from one peer when there are too many for datagrams. Every segment is verified like any
 * other, so the peer is not trusted. There is one stream at a time, which sends as fast as segments are committed. If
 * the stream breaks, gossip continues from the last commit.
 */
export class CatchUpCoordinator {
  /** Counts since the start, for metrics. */
  readonly counts = { outcomes: { complete: 0, broken: 0 }, entries: 0, bytes: 0 };
  readonly #thresholdBytes: number;
  readonly #ports: CatchUpPorts;
  /** Recent bytes and entries, from which the average size of an entry is computed. */
  #recent = { bytes: 0, entries: 0 };
  /** The time until which each peer gets no request for a stream, by origin. */
  readonly #avoided = new Map<string, number>();
  #stream: Stream | undefined;
  #nextId = 1;

  /** `thresholdBytes`: minimum number of missing bytes for a stream. */
  constructor(thresholdBytes: number, ports: CatchUpPorts) {
    this.#thresholdBytes = thresholdBytes;
    this.#ports = ports;
  }

  /**
   * Whether a stream is open. Its segments arrive in order, so segments of the same logs from other peers would be too
   * early.
   */
  get busy(): boolean {
    return this.#stream !== undefined;
  }

  /** Whether a stream is open and on time. Its logs need not be pulled then. */
  isBringing(nowMs: number): boolean {
    return this.#stream !== undefined && nowMs < this.#stream.dueMs - timeoutMs + lateMs;
  }

  /** Whether a stream is open that neither comes from the writer of this log nor has a backlog of this log to bring. */
  isBusyWithOtherLogs(origin: string): boolean {
    if (this.#stream === undefined || this.#stream.peer.origin === origin) return false;
    return (this.#stream.sizes.get(origin) ?? 0) <= this.#ports.tips.size(origin) + fewEntries;
  }

  get deadlineMs(): number {
    return this.#stream?.dueMs ?? Number.POSITIVE_INFINITY;
  }

  progress(nowMs: number): CatchUpProgress | undefined {
    if (this.#stream === undefined) return undefined;
    const { peer, entries, lacking, bytes, startedAtMs } = this.#stream;
    return { from: peer.name, entries, of: Math.max(entries, lacking), bytes, elapsedMs: nowMs - startedAtMs };
  }

  /** Updates the average size of an entry. */
  measure(segments: readonly CheckedSegment[]): void {
    for (const { segment } of segments) {
      const { bytes, entries } = this.#recent;
      this.#recent = {
        bytes: bytes * decay + segment.bytes.length,
        entries: entries * decay + segment.records.length,
      };
    }
  }

  /**
   * Opens a stream from `peer`, which has logs up to `sizes`, if enough entries are missing. Returns whether it did.
   * Call this only when everything that was received is flushed.
   */
  begin(peer: MemberDigest, sizes: ReadonlyMap<string, number>, ownOrigin: string, nowMs: number): boolean {
    const { flushed, emit } = this.#ports;
    if (this.#stream !== undefined || peer.state !== 'alive' || this.#isAvoided(peer.origin, nowMs)) return false;
    // This node cannot write until it has all entries of its own log, so that log comes first and alone.
    const origins = sizes.has(ownOrigin) ? [ownOrigin] : [...sizes.keys()].slice(0, maxOrigins).sort();
    const lacking = origins.reduce((sum, origin) => sum + (sizes.get(origin) ?? 0) - flushed.size(origin), 0);
    if (lacking * this.#entryBytes() < this.#thresholdBytes) return false;
    const id = this.#nextId++;
    const since = new Map(origins.map((origin) => [origin, flushed.size(origin)]));
    const dueMs = nowMs + timeoutMs;
    const withheld = new Set<string>();
    this.#stream = {
      id,
      peer,
      startedAtMs: nowMs,
      lacking,
      sizes: new Map(sizes),
      entries: 0,
      bytes: 0,
      dueMs,
      uselessChunks: 0,
      withheld,
    };
    emit({ type: 'catch-up', stream: id, peer, origins, since });
    return true;
  }

  /**
   * Returns the peer that sends the stream. Returns undefined if the stream is no longer open, and its segments are too
   * late.
   */
  peerOf(streamId: number): MemberDigest | undefined {
    return this.#stream?.id === streamId ? this.#stream.peer : undefined;
  }

  /** Processes the requested chunk. */
  receive(segments: readonly Segment[], nowMs: number): ReceivedSegments {
    const received: ReceivedSegments = { segments: [], known: 0, refused: [], withheld: 0 };
    const stream = this.#stream;
    if (stream === undefined) return received;
    stream.dueMs = Number.POSITIVE_INFINITY;
    for (const segment of segments) {
      const extension = this.#ports.tips.extend(segment, stream.peer.origin);
      if (extension.kind === 'known') {
        received.known++;
      } else if (extension.kind === 'withheld' || (extension.kind === 'early' && stream.withheld.has(segment.origin))) {
        received.withheld++;
        stream.withheld.add(segment.origin);
      } else if (extension.kind === 'extended') {
        received.segments.push(extension.checked);
        this.#count(stream, segment);
      } else {
        // The segment is out of order or not what the origin wrote. Nothing that follows can be used.
        if (extension.kind === 'refused') received.refused.push(extension.reason);
        this.abandon(nowMs);
        return received;
      }
    }
    stream.uselessChunks = received.segments.length > 0 ? 0 : stream.uselessChunks + 1;
    if (stream.uselessChunks === maxUselessChunks) this.abandon(nowMs);
    return received;
  }

  /** Requests the next chunk unless enough data waits for the disk. Closes the stream if its deadline has passed. */
  advance(stagedBytes: number, nowMs: number): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    if (nowMs >= stream.dueMs) {
      this.abandon(nowMs);
    } else if (stream.dueMs === Number.POSITIVE_INFINITY && stagedBytes < maxStagedBytes) {
      stream.dueMs = nowMs + timeoutMs;
      this.#ports.emit({ type: 'catch-up-next', stream: stream.id });
    }
  }

  /** Ends the stream, because it is complete or broke. */
  ended(streamId: number, isComplete: boolean, nowMs: number): void {
    const stream = this.#stream;
    if (stream?.id !== streamId) return;
    this.#stream = undefined;
    this.counts.outcomes[isComplete ? 'complete' : 'broken']++;
    if (!isComplete || stream.entries === 0) this.#avoid(stream.peer.origin, nowMs);
  }

  /** Closes the stream if one is open. */
  abandon(nowMs: number): void {
    const stream = this.#stream;
    if (stream === undefined) return;
    this.ended(stream.id, false, nowMs);
    this.#ports.emit({ type: 'catch-up-end', stream: stream.id });
  }

  #count(stream: Stream, segment: Segment): void {
    const entries = segment.head.size - segment.firstSeq;
    const bytes = segment.bytes.length;
    stream.entries += entries;
    stream.bytes += bytes;
    this.counts.entries += entries;
    this.counts.bytes += bytes;
  }

  /** Returns 0 until a segment has been received. The first pull then provides the average. */
  #entryBytes(): number {
    return this.#recent.entries === 0 ? 0 : this.#recent.bytes / this.#recent.entries;
  }

  #isAvoided(peer: string, nowMs: number): boolean {
    return nowMs < (this.#avoided.get(peer) ?? 0);
  }

  #avoid(peer: string, nowMs: number): void {
    // Removing the expired entries limits the map to the peers whose streams failed within the last `retryMs`.
    for (const [other, untilMs] of this.#avoided) if (untilMs <= nowMs) this.#avoided.delete(other);
    this.#avoided.set(peer, nowMs + retryMs);
  }
}
