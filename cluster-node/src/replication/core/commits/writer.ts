import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { type Entry, estimatedBytes } from '@grapevine/shared/log/entry.ts';
import type { HeadSigner } from '@grapevine/shared/log/head.ts';
import { type HybridClock, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import { maxSegmentRecords } from '../../../log/segment.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import { type ClockWindow, outsideWindows } from './clock-window.ts';
import type { LogTips } from './log-tips.ts';
import { signSegment } from './sign-segment.ts';

/** The id, position and time that a draft received. */
export interface Placement {
  /** Hex. */
  readonly id: string;
  readonly seq: number;
  /** 16 hexadecimal digits. */
  readonly hlc: string;
}

/** Messages that this node commits together, all or none. They may span segments, which replicate separately. */
export interface PublishOrder {
  /** Chosen by the caller to identify the result. */
  readonly ticket: number;
  /** Each draft can be encoded: messages have passed `draftSchema`. */
  readonly drafts: readonly EntryDraft[];
  readonly acks: number;
  readonly timeoutMs: number;
  /** Whether these are internal records. Other nodes acknowledge them immediately, even if `acks` is 1. */
  readonly isRecord?: boolean;
  /** The drafts are rejected with `out-of-time` if their clock values would be outside this window. */
  readonly window?: ClockWindow | undefined;
}

/** An order that the writer has accepted. */
export interface Publish extends Omit<PublishOrder, 'timeoutMs'> {
  readonly deadlineMs: number;
}

/**
 * A publish whose drafts have received their positions. The drafts are dropped, because the publish may wait long for
 * other nodes. The publish is complete once `seq` + 1 of the last placement has been flushed.
 */
export interface PlacedPublish extends Omit<Publish, 'drafts' | 'window'> {
  readonly placements: readonly Placement[];
  /** Whether any of the drafts has an idempotency key. */
  readonly hasKeys: boolean;
}

/** Maximum size of a segment in bytes: about 50 datagrams, so that losing a few does not cost much. */
const segmentBytes = 64 * 1024;
/**
 * The offsets within a segment as bigints. They are prepared once, because converting a number to a bigint takes longer
 * than adding it to a clock value.
 */
const ticks = Array.from({ length: maxSegmentRecords }, (_, i) => BigInt(i));

/**
 * Turns queued publishes into segments of this node's own log. Publishes that wait while a commit is in progress share
 * the signature and the fsync of the next segment (group commit).
 */
export class Writer {
  readonly #signer: HeadSigner;
  readonly #tips: LogTips;
  readonly #clock: HybridClock;
  readonly #maxQueueBytes: number;
  #queue: { readonly publish: Publish; readonly size: number }[] = [];
  #queueBytes = 0;
  readonly #outOfTime: number[] = [];

  constructor(signer: HeadSigner, tips: LogTips, clock: HybridClock, maxQueueBytes: number) {
    this.#signer = signer;
    this.#tips = tips;
    this.#clock = clock;
    this.#maxQueueBytes = maxQueueBytes;
  }

  get queueBytes(): number {
    return this.#queueBytes;
  }

  get oldestTicket(): number | undefined {
    return this.#queue[0]?.publish.ticket;
  }

  /**
   * Queues a publish. Returns false if the queue is full. A publish needs twice its size to be free, so large publishes
   * are refused while small publishes still fit. An empty queue accepts a publish of any size.
   */
  offer(publish: Publish): boolean {
    const size = publish.drafts.reduce((sum, draft) => sum + estimatedBytes(draft), 0);
    if (this.#queueBytes > 0 && this.#queueBytes + 2 * size > this.#maxQueueBytes) return false;
    this.#queue.push({ publish, size });
    this.#queueBytes += size;
    return true;
  }

  /** Empties the queue. Returns the tickets of its publishes, which the caller has to reject. */
  drain(): number[] {
    const drained = this.#queue.map(({ publish }) => publish.ticket);
    this.#queue = [];
    this.#queueBytes = 0;
    return drained;
  }

  /** Returns the tickets of the publishes that `write` has dropped for their windows. The caller has to reject them. */
  takeOutOfTime(): number[] {
    return this.#outOfTime.splice(0);
  }

  /**
   * Returns signed segments for queued publishes, up to `maxBytes` of entries, and these publishes with their
   * placements. The drafts of one publish are never split over two calls.
   */
  write(wallMs: number, maxBytes: number): { segments: CheckedSegment[]; placed: PlacedPublish[] } {
    const taken = this.#inTime(this.#dequeue(maxBytes), wallMs);
    const placements: Placement[] = [];
    const segments = groupForSegments(taken).map((group) => {
      const entries = this.#entriesOf(group, wallMs);
      const checked = signSegment(entries, this.#signer, this.#tips);
      entries.forEach(({ seq, hlc }, i) => {
        // Each id is converted separately. Slicing the ids from one long hex string would be cheaper here, but
        // `JSON.stringify` would then take twice as long for the whole response.
        placements.push({ id: toHex(hashAt(checked.leafHashes, i)), seq, hlc: hlcToHex(hlc) });
      });
      return checked;
    });
    let at = 0;
    // Listing the properties is several times faster than copying all but `drafts` with a rest pattern.
    const placed = taken.map(({ ticket, drafts, acks, deadlineMs, isRecord = false }): PlacedPublish => {
      const end = at + drafts.length;
      const hasKeys = drafts.some(({ idempotencyKey }) => idempotencyKey !== undefined);
      const own = placements.slice(at, end);
      at = end;
      return { ticket, acks, deadlineMs, placements: own, hasKeys, isRecord };
    });
    return { segments, placed };
  }

  #dequeue(maxBytes: number): Publish[] {
    let bytes = 0;
    let count = 0;
    for (const { size } of this.#queue) {
      if (count > 0 && bytes + size > maxBytes) break;
      bytes += size;
      count++;
    }
    this.#queueBytes -= bytes;
    return this.#queue.splice(0, count).map(({ publish }) => publish);
  }

  /** Windows are checked only now, because a publish can wait in the queue for any time. */
  #inTime(publishes: Publish[], wallMs: number): Publish[] {
    const outside = outsideWindows(publishes, this.#clock, wallMs);
    for (const { ticket } of outside) this.#outOfTime.push(ticket);
    return outside.length === 0 ? publishes : publishes.filter((publish) => !outside.includes(publish));
  }

  /** Gives the drafts the next positions and clock values of the log. */
  #entriesOf(drafts: readonly EntryDraft[], wallMs: number): Entry[] {
    const { origin } = this.#signer;
    const firstSeq = this.#tips.size(origin);
    const firstHlc = this.#clock.tick(wallMs, drafts.length);
    return drafts.map((draft, i) => ({ ...draft, origin, seq: firstSeq + i, hlc: firstHlc + (ticks[i] ?? 0n) }));
  }
}

/** Divides drafts into groups that make one segment each. */
function groupForSegments(publishes: readonly Publish[]): EntryDraft[][] {
  const groups: EntryDraft[][] = [];
  let group: EntryDraft[] | undefined;
  let bytes = 0;
  for (const { drafts } of publishes) {
    for (const draft of drafts) {
      const size = estimatedBytes(draft);
      if (group === undefined || bytes + size > segmentBytes || group.length === maxSegmentRecords) {
        group = [];
        groups.push(group);
        bytes = 0;
      }
      group.push(draft);
      bytes += size;
    }
  }
  return groups;
}
