import { isClosing } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { MemberDigest, OriginSize } from '../../../network/wire/messages.ts';
import { majorityOf } from '../members/majority.ts';

/** Copying stands still after this many milliseconds without progress. Even a saturated node commits far more often. */
const standstillMs = 5_000;

/** A log of which peers have more than this node. */
interface LaggingLog {
  /** The size of the log on this node. */
  readonly size: number;
  /** When each peer has reported more, by its origin. A report is dropped after `standstillMs`. */
  readonly reports: Map<string, { readonly firstMs: number; lastMs: number }>;
}

type Peer = Pick<MemberDigest, 'origin' | 'catchingUp'>;

export interface StandstillPorts {
  /** How many entries of a log this node has flushed. */
  readonly size: (origin: string) => number;
  /** How many entries of this node's own log a peer has reported. */
  readonly heldBy: (peer: string) => number;
  readonly hasDiskTrouble: () => boolean;
}

/**
 * Finds that this node *stands still*: it gossips, but entries do not reach this node or do not leave this node,
 * whatever the cause. A node blames itself only against a majority. Otherwise a node whose entries nobody can fetch
 * would make all other nodes blame themselves, and would get all callers.
 */
export class Standstill {
  readonly #ownOrigin: string;
  readonly #ports: StandstillPorts;
  readonly #laggingLogs = new Map<string, LaggingLog>();
  /** The most that any peer has of this node's own log, and since when. Undefined unless this node waits for more. */
  #copied: { readonly size: number; readonly sinceMs: number } | undefined;

  constructor(ownOrigin: string, ports: StandstillPorts) {
    this.#ownOrigin = ownOrigin;
    this.#ports = ports;
  }

  /** Records sizes that `peer` reports as flushed. */
  note(peer: string, sizes: readonly OriginSize[], nowMs: number): void {
    for (const { origin, size: theirs } of sizes) {
      const size = this.#ports.size(origin);
      if (theirs <= size || isClosing(origin)) continue;
      const { reports } = this.#laggingLogs.getOrInsertComputed(origin, () => ({ size, reports: new Map() }));
      reports.getOrInsert(peer, { firstMs: nowMs, lastMs: nowMs }).lastMs = nowMs;
    }
  }

  /** Call this in each round, with the reachable members. Returns whether this node stands still. */
  review(peers: readonly Peer[], nowMs: number): boolean {
    const majority = majorityOf(peers.length + 1);
    this.#dropCaughtUpLogs(nowMs);
    this.#reviewOwnLog(peers, majority, nowMs);
    const isOverdue = (sinceMs: number): boolean => nowMs - sinceMs >= standstillMs;
    if (this.#copied !== undefined && isOverdue(this.#copied.sinceMs)) return true;
    return this.#laggingLogs.values().some(({ reports }) => {
      const ahead = [...reports.values()].filter(({ firstMs }) => isOverdue(firstMs)).length;
      // A node whose disk fails needs no majority to know that the fault is its own.
      return ahead >= majority || (ahead > 0 && this.#ports.hasDiskTrouble());
    });
  }

  #dropCaughtUpLogs(nowMs: number): void {
    for (const [origin, { size, reports }] of this.#laggingLogs) {
      for (const [peer, { lastMs }] of reports) if (nowMs - lastMs >= standstillMs) reports.delete(peer);
      if (reports.size === 0 || this.#ports.size(origin) !== size) this.#laggingLogs.delete(origin);
    }
  }

  #reviewOwnLog(peers: readonly Peer[], majority: number, nowMs: number): void {
    const size = Math.max(0, ...peers.map(({ origin }) => this.#ports.heldBy(origin)));
    const couldCopy = peers.filter(({ catchingUp }) => !catchingUp).length >= majority;
    if (!couldCopy || size >= this.#ports.size(this.#ownOrigin)) this.#copied = undefined;
    else if (this.#copied?.size !== size) this.#copied = { size, sinceMs: nowMs };
  }
}
