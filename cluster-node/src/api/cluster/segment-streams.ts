import type { ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { segmentHeadSize } from '../../log/segment.ts';
import { encodeFrames } from '../../network/wire/segment-frames.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { DataCorruption } from '../../store/corruption.ts';

/**
 * Maximum number of open streams. Each has two chunks in memory and keeps the disk busy. A rejected requester asks
 * another node or continues with gossip.
 */
const maxStreams = 8;
/** Number of bytes that are read at once. Between two reads, publishes, gossip and other streams get their turn. */
const chunkBytes = 256 * 1024;
/**
 * Time in milliseconds after which a requester that reads nothing is disconnected, because other requesters may be
 * waiting.
 */
const stallMs = 30_000;

/** Selects the segments that are sent. */
export interface SegmentSelection {
  /** What the requester already has. */
  readonly since: Vector;
  /** Only segments of these origins. All origins if undefined. */
  readonly origins: readonly string[] | undefined;
  /** The response ends with the segment that reaches this number of bytes. */
  readonly limitBytes: number;
}

/**
 * All open streams of segments. A stream has no snapshot of the store, only its position and the chunk that it has just
 * read. It continues when the requester has read that chunk.
 */
export class SegmentStreams {
  readonly #service: Pick<ClusterNode, 'bodies' | 'log' | 'views'>;
  readonly #stallMs: number;
  readonly #open = new Set<ServerResponse>();

  constructor(service: Pick<ClusterNode, 'bodies' | 'log' | 'views'>, stall = stallMs) {
    this.#service = service;
    this.#stallMs = stall;
  }

  /** Number of open streams. */
  get size(): number {
    return this.#open.size;
  }

  /**
   * Sends the selected segments that are flushed now. Resolves when they are sent or the requester has disconnected.
   * Throws `OVERLOADED` if too many streams are open. If the store cannot be read, it aborts the response and rejects.
   */
  async send(response: ServerResponse, selection: SegmentSelection): Promise<void> {
    if (this.#open.size >= maxStreams) {
      throw new GrapevineError(
        'OVERLOADED',
        `This node already has ${maxStreams} open streams of segments, which is the limit.`,
        { retryAfterSeconds: 1 },
      );
    }
    this.#open.add(response);
    response.setTimeout(this.#stallMs, () => response.destroy());
    response.writeHead(200, { 'content-type': 'application/octet-stream', 'cache-control': 'no-store' });
    try {
      await pipeline(Readable.from(this.#chunks(selection), { highWaterMark: 1 }), response);
    } catch (error) {
      if (!isPrematureClose(error)) throw error;
    } finally {
      this.#open.delete(response);
    }
  }

  /** Aborts all streams. Requesters continue at other nodes. */
  close(): void {
    for (const response of this.#open) response.destroy();
  }

  async *#chunks({ since, origins, limitBytes }: SegmentSelection): AsyncGenerator<Uint8Array, void> {
    const { views } = this.#service;
    const held = views.expand(views.vector());
    const had = views.expand(since);
    let budget = limitBytes;
    for (const origin of origins ?? [...held.keys()].sort()) {
      const size = held.get(origin) ?? 0;
      for (let seq = had.get(origin) ?? 0; seq < size && budget > 0;) {
        const segments = this.#service.log.segmentsFrom(origin, seq, Math.min(chunkBytes, budget));
        const last = segments.at(-1);
        if (last === undefined) {
          if (await this.#fetch(origin, seq)) continue;
          break;
        }
        yield encodeFrames(segments);
        await nextTurn();
        budget -= segments.reduce((sum, segment) => sum + segment.length, 0);
        seq = segmentHeadSize(last);
      }
    }
  }

  /**
   * Returns whether the log can return the segment now. If the segment's archive object is broken, the log returns the
   * segment without the bodies.
   */
  async #fetch(origin: string, seq: number): Promise<boolean> {
    try {
      return await this.#service.bodies.fetchSegment(origin, seq);
    } catch (error) {
      if (this.#service.log.segmentsFrom(origin, seq, 1).length > 0) return true;
      // The log has reported the corruption. The other logs can still be sent.
      if (error instanceof DataCorruption) return false;
      throw error;
    }
  }
}

/** Whether the error only means that the requester disconnected. */
function isPrematureClose(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ERR_STREAM_PREMATURE_CLOSE';
}
