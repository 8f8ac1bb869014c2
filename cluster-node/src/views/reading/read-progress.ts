import { logKey, type Watermarks } from '@grapevine/shared/contracts/positions/watermarks.ts';
import { compareMessages, type OrderPosition } from '../postings.ts';

/** The clock value of the newest stored entry of each origin. */
export type Clocks = ReadonlyMap<string, bigint>;

/** Watermarks of a reader that has read everything before its position. */
const everythingBefore: Watermarks = { clocks: new Map(), others: 2n ** 64n - 1n, detached: false };

/**
 * What a reader has read of a topic: for each log, the messages up to a clock value. Clock values ascend within a log,
 * and a node's logs have no gaps. So messages that arrive later have greater clock values, even if they come before
 * messages of other logs in topic order.
 */
export class ReadProgress {
  /** The reader's position in topic order. */
  readonly position: OrderPosition;
  /** The greatest clock value up to which any log has been read. */
  readonly furthest: bigint;
  readonly #watermarks: Watermarks;

  /** The progress of a reader that starts with the oldest message. */
  static readonly none = new ReadProgress(
    { hlc: 0n, origin: '', seq: 0 },
    { clocks: new Map(), others: 0n, detached: true },
  );

  /** Creates the progress that a cursor describes. */
  constructor(position: OrderPosition, watermarks: Watermarks = everythingBefore) {
    this.position = position;
    this.#watermarks = watermarks;
    const { clocks, others, detached } = watermarks;
    this.furthest = detached ? [...clocks.values()].reduce(higher, others) : position.hlc;
  }

  /** The clock value up to which the log of `origin` has been read. */
  clockOf(origin: string): bigint {
    const { clocks, others, detached } = this.#watermarks;
    const clock = clocks.get(logKey(origin)) ?? others;
    return detached ? clock : lower(clock, clockAt(this.position, origin));
  }

  /** A clock value up to which every log has been read. */
  get least(): bigint {
    const { clocks, others, detached } = this.#watermarks;
    const least = [...clocks.values()].reduce(lower, others);
    return detached ? least : lower(least, this.position.hlc - 1n);
  }

  covers({ origin, hlc }: OrderPosition): boolean {
    return hlc <= this.furthest && hlc <= this.clockOf(origin);
  }

  /** Whether messages at or after `position` may have been read. */
  isBeyond(position: OrderPosition): boolean {
    return position.hlc <= this.furthest;
  }

  /** The watermarks after reading everything up to `end` at a node whose logs end at `newest`. */
  upTo(end: OrderPosition, newest: Clocks): Watermarks {
    const { clocks: before, others } = this.#watermarks;
    const clocks = new Map(Array.from(before.keys(), (key) => [key, this.clockOf(key)]));
    for (const [origin, clock] of newest) {
      clocks.set(logKey(origin), higher(this.clockOf(origin), lower(clock, clockAt(end, origin))));
    }
    // Without new messages the reader stays where it is, so its cursor must not change.
    const detached = compareMessages(end, this.position) === 0 ? this.#watermarks.detached : this.isBeyond(end);
    return { clocks, others: lower(others, this.furthest), detached };
  }
}

/** The greatest clock value that a message of `origin` at or before `position` can have. */
function clockAt(position: OrderPosition, origin: string): bigint {
  return origin <= position.origin || position.hlc === 0n ? position.hlc : position.hlc - 1n;
}

function lower(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}

function higher(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
