/**
 * Time to wait for responses of all peers, in milliseconds. After that, the node writes if the responses so far allow
 * it, because some peers may be gone permanently.
 */
const timeoutMs = 2_000;
/**
 * Replaces `timeoutMs` after this process was suspended. This time is longer, because peers may reject this process if
 * a copy of the process was started in the meantime.
 */
const wakeTimeoutMs = 10_000;
/** Time after which a request without a response is repeated, in milliseconds. */
const retryMs = 200;
/** Maximum number of open requests. More responses would only wait in the receive buffer. */
const maxOpenRequests = 16;

interface SizeRequest {
  readonly requestId: number;
  readonly sentAtMs: number;
}

/**
 * Prevents a node from writing before it knows that its own log is complete. A disk restored from a backup is missing
 * the newest entries. Writing would reuse their sequence numbers and fork the log. So the node first asks its peers how
 * much of its log they have. Only responses to these requests count, because other messages may be old or replayed.
 *
 * This protects only while the peers are reachable. A node that can tell that it is a copy takes a new origin instead
 * (`own-origin.ts`).
 */
export class AmnesiaGuard {
  readonly #requests = new Map<string, SizeRequest>();
  readonly #responded = new Set<string>();
  #claimed = 0;
  /** Whether the node waits because a copy of it may have been started. */
  #isWaking = false;
  #deadlineMs: number | undefined;
  #isTimeUp = false;
  #isOpen: boolean;
  #hasOpened: boolean;

  /** `hasPeers`: whether there are peers to ask. */
  constructor(hasPeers: boolean) {
    this.#isOpen = !hasPeers;
    this.#hasOpened = this.#isOpen;
  }

  /**
   * Whether the node can write. Once true, it stays true until `close`, because no other process writes to this log.
   */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Whether the node could write at any time since the start. */
  get hasOpened(): boolean {
    return this.#hasOpened;
  }

  /**
   * Stops writes after this process was suspended, because a copy of it may have been started in the meantime. Peers
   * respond only if they do not know of a copy, so responses from half of them are enough. A node that has not written
   * yet may also be missing entries, so it still needs all the responses that it needed before.
   */
  close(): void {
    this.#requests.clear();
    this.#responded.clear();
    if (this.#hasOpened) this.#claimed = 0;
    this.#isWaking = true;
    this.#deadlineMs = undefined;
    this.#isTimeUp = false;
    this.#isOpen = false;
  }

  /** The time for the next `review`. After the timeout, only a response or a commit can change the result. */
  get deadlineMs(): number {
    return this.#isOpen || this.#isTimeUp ? Number.POSITIVE_INFINITY : (this.#deadlineMs ?? Number.NEGATIVE_INFINITY);
  }

  /**
   * Whether the peers should be checked now. While many requests are open, the peers should not be checked: in a
   * cluster of a thousand nodes, each of a thousand responses would cause a check of a thousand members.
   */
  isDue(nowMs: number): boolean {
    return !this.#isOpen && (this.#openRequests(nowMs) <= maxOpenRequests / 2 || nowMs >= (this.#deadlineMs ?? nowMs));
  }

  /** Returns the peers in `reachable` that should now be asked how much of this node's log they have. */
  due(reachable: readonly string[], nowMs: number): string[] {
    if (this.#isOpen) return [];
    const open = reachable.filter((peer) => {
      const request = this.#requests.get(peer);
      return !this.#responded.has(peer) && (request === undefined || !isOpenRequest(request, nowMs));
    });
    const room = Math.max(0, maxOpenRequests - this.#openRequests(nowMs));
    // Peers take turns. Otherwise peers that never respond would use up `maxOpenRequests`.
    const askedMs = (peer: string): number => this.#requests.get(peer)?.sentAtMs ?? Number.MIN_SAFE_INTEGER;
    const chosen = new Set(open.toSorted((a, b) => askedMs(a) - askedMs(b)).slice(0, room));
    return open.filter((peer) => chosen.has(peer));
  }

  /**
   * Returns the id of the request that `peer` has not responded to. A repetition keeps the id, so late responses count.
   */
  unanswered(peer: string): number | undefined {
    return this.#requests.get(peer)?.requestId;
  }

  requested(peer: string, requestId: number, nowMs: number): void {
    this.#requests.set(peer, { requestId, sentAtMs: nowMs });
  }

  /** Records the response of `peer`: it has the first `size` entries of this node's log. */
  responded(peer: string, requestId: number, size: number): void {
    if (this.#isOpen || this.#requests.get(peer)?.requestId !== requestId) return;
    this.claim(size);
    this.#requests.delete(peer);
    this.#responded.add(peer);
  }

  /** Records a report, requested or not, that a peer has the first `size` entries of this node's log. */
  claim(size: number): void {
    this.#claimed = Math.max(this.#claimed, size);
  }

  /**
   * Decides whether the node can write: enough peers in `reachable` have responded or the timeout has passed, and no
   * peer has more than `ownSize` entries.
   */
  review(ownSize: number, reachable: readonly string[], nowMs: number): void {
    if (this.#isOpen) return;
    this.#deadlineMs ??= nowMs + (this.#isWaking ? wakeTimeoutMs : timeoutMs);
    this.#isTimeUp ||= nowMs >= this.#deadlineMs;
    const responded = reachable.filter((peer) => this.#responded.has(peer)).length;
    const allResponded = responded > 0 && responded >= (this.#hasOpened ? reachable.length / 2 : reachable.length);
    this.#isOpen = ownSize >= this.#claimed && (allResponded || this.#isTimeUp);
    this.#hasOpened ||= this.#isOpen;
  }

  #openRequests(nowMs: number): number {
    let count = 0;
    for (const request of this.#requests.values()) if (isOpenRequest(request, nowMs)) count++;
    return count;
  }
}

function isOpenRequest({ sentAtMs }: SizeRequest, nowMs: number): boolean {
  return nowMs - sentAtMs < retryMs;
}
