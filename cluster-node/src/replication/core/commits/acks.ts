import type { LogPosition } from '../../../log/log-position.ts';
import type { SettledOrder } from '../gossip/gossip.ts';
import type { Placement } from './writer.ts';

/** A publish that waits until enough nodes have its messages. This node has flushed all of them. */
export interface AwaitedPublish {
  readonly ticket: number;
  /** The positions of its new messages. */
  readonly placements: readonly Placement[];
  /** The last message in each log. A node that has this message also has all earlier entries of that log. */
  readonly last: readonly LogPosition[];
  readonly acks: number;
  readonly deadlineMs: number;
  /** The newest clock value of its messages; undefined when none of them has an idempotency key. */
  readonly keyedHlc: bigint | undefined;
}

/** A publish that is flushed on this node and, if requested, on other nodes. */
export interface SettledPublish {
  readonly publish: AwaitedPublish;
  /** Number of nodes that reported all messages of the publish as flushed, this node included. */
  readonly heldBy: number;
  /** False if its timeout passed first. */
  readonly acknowledged: boolean;
  /** Whether this node has every message that could own one of its idempotency keys. */
  readonly keysSettled: boolean;
}

/** The state of the cluster that decides whether a publish is settled. */
export interface Cluster {
  /** Returns how many nodes have a message. */
  holders(position: LogPosition): number;
  /** Whether this number of nodes is more than half of the cluster. */
  isMajority(nodes: number): boolean;
  settledOrder(): SettledOrder;
}

/**
 * A publish that waits for other nodes. `acknowledgedAtMs` is when `acks` nodes were first found to have the publish,
 * and undefined until then. The wait of at most `maxKeyWaitMs` starts at that time.
 */
interface Waiting {
  readonly publish: AwaitedPublish;
  acknowledgedAtMs: number | undefined;
}

/**
 * Longest wait, after enough nodes have the messages, for peers to report whether they have earlier messages with the
 * same idempotency keys, in milliseconds. Live nodes report within a few milliseconds. A node that has just died never
 * reports; it becomes suspect after about this time, which also ends the wait.
 */
const maxKeyWaitMs = 2_000;

/**
 * Tracks publishes until their write concern is met. A peer counts only once its own vector covers the entries. Sending
 * the entries to a peer proves nothing. The publisher limits how many publishes wait.
 */
export class AckTracker {
  #waiting: Waiting[] = [];
  #isClosed = false;

  add(publish: AwaitedPublish): void {
    this.#waiting.push({ publish, acknowledgedAtMs: undefined });
  }

  /** Ends all waits, because this node is stopping and would not receive any more reports. */
  close(): void {
    this.#isClosed = true;
  }

  /** Returns the logs with messages that publishes wait for. */
  origins(): Set<string> {
    return new Set(this.#waiting.flatMap(({ publish: { last } }) => last.map(({ origin }) => origin)));
  }

  /** The next time at which a publish has to be settled. Infinite if none waits. */
  get deadlineMs(): number {
    return this.#waiting.reduce(
      (earliest, waiting) => Math.min(earliest, deadlineOf(waiting)),
      Number.POSITIVE_INFINITY,
    );
  }

  /** Removes and returns the publishes that are settled now. */
  settle(cluster: Cluster, nowMs: number): SettledPublish[] {
    if (this.#waiting.length === 0) return [];
    const settled: SettledPublish[] = [];
    const order = this.#waiting.some(({ publish }) => publish.keyedHlc !== undefined)
      ? cluster.settledOrder()
      : undefined;
    this.#waiting = this.#waiting.filter((waiting) => {
      const { publish } = waiting;
      const heldBy = Math.min(...publish.last.map((position) => cluster.holders(position)));
      const acknowledged = heldBy >= publish.acks;
      if (acknowledged) waiting.acknowledgedAtMs ??= nowMs;
      const { acks, keyedHlc = 0n } = publish;
      const awaitsKeys = order !== undefined && keyedHlc > order.byPrompt && cluster.isMajority(acks);
      const isReady = acknowledged && !awaitsKeys;
      if (!isReady && nowMs < deadlineOf(waiting) && !this.#isClosed) return true;
      settled.push({ publish, heldBy, acknowledged, keysSettled: order === undefined || keyedHlc <= order.byAll });
      return false;
    });
    return settled;
  }
}

function deadlineOf({ publish, acknowledgedAtMs = Number.POSITIVE_INFINITY }: Waiting): number {
  return Math.min(publish.deadlineMs, acknowledgedAtMs + maxKeyWaitMs);
}
