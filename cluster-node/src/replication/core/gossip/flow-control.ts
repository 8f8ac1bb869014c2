/**
 * Bytes to request at once. Starts at half of a default receive buffer (208 KiB on Linux), grows in steps while nothing
 * is lost, and is halved after a loss (AIMD).
 */
const window = { initial: 96 * 1024, min: 8 * 1024, max: 192 * 1024, step: 8 * 1024 } as const;
/** Shortest and longest wait for the next datagram of a response, in milliseconds. */
const timeouts = { min: 40, max: 2_000 } as const;
const usualRoundTripMs = 5;
/**
 * After a pull without a useful result, other peers are preferred for this many times the duration of that pull. A peer
 * that never delivers what it promises then costs at most a tenth of the time.
 */
const backOff = 10;

interface PeerPace {
  budget: number;
  roundTripMs: number;
  slowUntilMs: number;
}

/**
 * Tracks how fast each peer responds and how much to request from it at once. Peers are tracked separately: a slow peer
 * must not change timeouts or budgets of the other peers.
 */
export class FlowControl {
  readonly #peers = new Map<string, PeerPace>();

  /** Returns the number of bytes to request from `peer`. */
  budget(peer: string): number {
    return this.#of(peer).budget;
  }

  /**
   * Returns how long to wait for the next datagram: four round trips and some slack. Busy peers respond within this
   * time, and a lost datagram causes only a short delay.
   */
  timeoutMs(peer: string): number {
    return Math.min(timeouts.max, timeouts.min + 4 * this.#of(peer).roundTripMs);
  }

  /** Records that the first datagram of a response arrived `afterMs` after the request. */
  responded(peer: string, afterMs: number): void {
    const pace = this.#of(peer);
    pace.roundTripMs += (afterMs - pace.roundTripMs) / 8;
  }

  ended(peer: string, { isComplete, wasAhead, isUseful, tookMs }: PullResult, nowMs: number): void {
    const pace = this.#of(peer);
    pace.budget = isComplete
      ? Math.min(window.max, pace.budget + window.step)
      : Math.max(window.min, Math.floor(pace.budget / 2));
    // An empty response is fine if it came quickly and the peer never claimed to have anything.
    const isGood = isComplete && (isUseful || (!wasAhead && tookMs <= timeouts.min));
    pace.slowUntilMs = isGood ? nowMs : nowMs + backOff * tookMs;
  }

  /** Whether `peer` recently delayed this node without a useful result. Other peers are preferred. */
  isSlow(peer: string, nowMs: number): boolean {
    return nowMs < (this.#peers.get(peer)?.slowUntilMs ?? nowMs);
  }

  /** Forgets all peers that are not in `peers`. */
  retain(peers: ReadonlySet<string>): void {
    for (const peer of this.#peers.keys()) if (!peers.has(peer)) this.#peers.delete(peer);
  }

  #of(peer: string): PeerPace {
    const fresh = { budget: window.initial, roundTripMs: usualRoundTripMs, slowUntilMs: Number.NEGATIVE_INFINITY };
    return this.#peers.getOrInsert(peer, fresh);
  }
}

/** The result of a pull. */
interface PullResult {
  /** The whole response arrived. */
  readonly isComplete: boolean;
  /** The peer had reported entries that this node is missing. */
  readonly wasAhead: boolean;
  /** Some of the received data may be useful. */
  readonly isUseful: boolean;
  readonly tookMs: number;
}
