/**
 * In clusters with at most this many peers, a node nudges all of them after a local commit. In larger clusters, it
 * nudges `wideFanout` random peers, which pass the news on.
 */
const smallCluster = 16;
const wideFanout = 8;
/**
 * With at most this many reachable members, each member sends the origin a nudge once it has flushed the entries. In
 * larger clusters, the origin learns this from the next pulls.
 */
const ackingCluster = 64;

/**
 * Minimum time between relayed nudges in a small cluster, in milliseconds. There the origin nudges all peers itself, so
 * relayed nudges only replace lost nudges. While news keeps arriving, the next nudge of the origin does that too.
 */
const minRelayGapMs = 50;

/** Decides how many peers a node nudges after a commit. */
export class NudgeFanout {
  readonly #fanout: number;
  #lastRelayMs = Number.NEGATIVE_INFINITY;

  constructor(fanout: number) {
    this.#fanout = fanout;
  }

  /**
   * Returns how many of `reachable` peers to nudge now. `hasOwn` tells whether the commit contains entries of this
   * node's own log.
   *
   * If every node passes a rumour on to ln(n) + c random peers, the rumour reaches all n nodes with probability e^-e^-c
   * (Kermarrec, Massoulié, Ganesh, 2003): 87 % for c = 2. Otherwise the rumour misses one or two nodes, which learn of
   * it in their next round. With a total of 2 peers, a fifth of the nodes would receive nothing.
   */
  peerCount(reachable: number, hasOwn: boolean, nowMs: number): number {
    if (!nudgesAll(reachable)) {
      return hasOwn ? wideFanout : Math.max(this.#fanout, Math.ceil(Math.log(reachable)) + 2);
    }
    if (hasOwn) return reachable;
    if (nowMs - this.#lastRelayMs < minRelayGapMs) return 0;
    this.#lastRelayMs = nowMs;
    return this.#fanout;
  }
}

/** Whether an origin nudges all of its peers after a commit. */
export function nudgesAll(reachable: number): boolean {
  return reachable <= smallCluster;
}

/** Whether each member sends an origin a nudge once it has flushed the origin's entries. */
export function acknowledgesByNudge(reachable: number): boolean {
  return reachable <= ackingCluster;
}
