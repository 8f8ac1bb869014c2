import type { OriginSize } from '../../../network/wire/messages.ts';

/**
 * A voter's statement that it had `size` entries of this node's log on its disk at a moment when it recognized this
 * node as the owner of `slots`. Bit i, from the lowest, stands for slot i.
 */
export interface Endorsement {
  readonly size: number;
  readonly slots: bigint;
}

/** What one peer has reported. */
interface Peer {
  /** The start of the process that made these reports. A restarted peer may have less than before. */
  bootEpoch: number;
  /** Number of entries of this node's own log that the peer has flushed. */
  held: number;
  /** The peer's endorsement with the largest size. */
  endorsement?: Endorsement;
  /** Total number of entries in its last complete vector. */
  messages: number;
  /** Sizes of the logs of which the peer has more than this node has flushed. */
  readonly ahead: Map<string, number>;
  /** The entries of `ahead` that `doubt` removed because the peer stopped responding. */
  undelivered: ReadonlyMap<string, number>;
}

/**
 * The log sizes that peers reported themselves. To save memory, this is not a full vector per peer. It contains how
 * much each peer has of this node's log (for write concerns), where each peer is ahead (for pulls), and sizes of other
 * logs only while a publish waits for them.
 */
export class PeerKnowledge {
  readonly #ownOrigin: string;
  readonly #peers = new Map<string, Peer>();
  /** Peers that are ahead in at least one log. There are few of them, and they are checked after every event. */
  readonly #ahead = new Set<string>();
  /** The last size that each peer reported, for each log that is followed. */
  readonly #followed = new Map<string, Map<string, number>>();

  constructor(ownOrigin: string) {
    this.#ownOrigin = ownOrigin;
  }

  /** Records sizes that `peer` reports as flushed. `flushed` contains this node's own sizes. */
  note(peer: string, bootEpoch: number, sizes: readonly OriginSize[], flushed: ReadonlyMap<string, number>): void {
    const known = this.#known(peer, bootEpoch);
    for (const { origin, size } of sizes) {
      if (origin === this.#ownOrigin) known.held = Math.max(known.held, size);
      if (this.#followed.size > 0) this.#followed.get(origin)?.set(peer, size);
      if (size > (flushed.get(origin) ?? 0)) known.ahead.set(origin, Math.max(known.ahead.get(origin) ?? 0, size));
    }
    if (known.ahead.size > 0) this.#ahead.add(peer);
  }

  /** Records the endorsement in a nudge, if it names the size of this node's log. */
  noteEndorsement(peer: string, bootEpoch: number, heads: readonly OriginSize[], slots: bigint): void {
    const known = this.#known(peer, bootEpoch);
    const size = heads.find(({ origin }) => origin === this.#ownOrigin)?.size;
    if (size !== undefined && size >= (known.endorsement?.size ?? 0)) known.endorsement = { size, slots };
  }

  /** Records the number of entries in all logs of `peer`, from a complete vector. */
  noteTotal(peer: string, bootEpoch: number, messages: number): void {
    const known = this.#known(peer, bootEpoch);
    known.messages = messages;
    // The peer responds again, and reports everything that it has.
    known.undelivered = none;
  }

  /** Removes peers from the set of peers that are ahead in `origin`, if this node now has as much. */
  reached(origin: string, size: number): void {
    for (const peer of this.#ahead) {
      const ahead = this.aheadSizes(peer);
      if ((ahead.get(origin) ?? Number.POSITIVE_INFINITY) <= size) this.#drop(peer, origin);
    }
  }

  /** Returns the peers that have entries that this node is missing. */
  aheadPeers(): string[] {
    return [...this.#ahead];
  }

  /** Returns the sizes of the logs of which `peer` has more. */
  aheadSizes(peer: string): ReadonlyMap<string, number> {
    return this.#peers.get(peer)?.ahead ?? none;
  }

  /** Returns one origin of which `peer` has more. */
  aheadOrigin(peer: string): string | undefined {
    return this.#peers.get(peer)?.ahead.keys().next().value;
  }

  /** Returns a copy of `aheadSizes` that does not change later. */
  aheadBy(peer: string): ReadonlyMap<string, number> {
    return new Map(this.#peers.get(peer)?.ahead);
  }

  /** Discards these earlier reports of `peer`, but keeps newer reports. */
  retract(peer: string, known: ReadonlyMap<string, number>): void {
    const ahead = this.aheadSizes(peer);
    for (const [origin, size] of known) if (ahead.get(origin) === size) this.#drop(peer, origin);
  }

  /** Discards all reports that `peer` is ahead, because it did not respond. New reports count again. */
  doubt(peer: string): void {
    const known = this.#peers.get(peer);
    if (known === undefined || known.ahead.size === 0) return;
    known.undelivered = new Map([...known.undelivered, ...known.ahead]);
    known.ahead.clear();
    this.#ahead.delete(peer);
  }

  /**
   * Returns the sizes that `peer` last reported for the logs in which this node is still behind it. `flushed` contains
   * this node's sizes. Unlike `aheadSizes`, this includes reports of a peer that no longer responds.
   */
  undelivered(peer: string, flushed: ReadonlyMap<string, number>): ReadonlyMap<string, number> {
    const known = this.#peers.get(peer);
    if (known === undefined) return none;
    const reported = [...known.undelivered, ...known.ahead];
    return new Map(reported.filter(([origin, size]) => size > (flushed.get(origin) ?? 0)));
  }

  /** Returns how many entries of this node's own log `peer` has flushed. */
  heldBy(peer: string): number {
    return this.#peers.get(peer)?.held ?? 0;
  }

  endorsementOf(peer: string): Endorsement | undefined {
    return this.#peers.get(peer)?.endorsement;
  }

  /**
   * Returns how many members have flushed the first `size` entries of this node's own log. Origins that no longer
   * belong to a member do not count: their nodes lost that disk and report separately under their new origins.
   */
  holders(size: number, isMember: (peer: string) => boolean): number {
    let count = 0;
    for (const [peer, { held }] of this.#peers) if (held >= size && isMember(peer)) count++;
    return count;
  }

  /** Stores reports about the logs of `origins` from now on, and of no other logs except this node's own. */
  follow(origins: ReadonlySet<string>): void {
    for (const origin of this.#followed.keys()) if (!origins.has(origin)) this.#followed.delete(origin);
    for (const origin of origins) if (!this.#followed.has(origin)) this.#followed.set(origin, new Map());
  }

  /** The logs of other nodes that are followed. */
  get followed(): readonly string[] {
    return [...this.#followed.keys()];
  }

  /**
   * Returns how many members have flushed the first `size` entries of a followed log. Only reports since `follow`
   * count. The log's own node counts without a report.
   */
  holdersElsewhere(origin: string, size: number, isMember: (peer: string) => boolean): number {
    let count = isMember(origin) ? 1 : 0;
    for (const [peer, held] of this.#followed.get(origin) ?? none) {
      if (peer !== origin && held >= size && isMember(peer)) count++;
    }
    return count;
  }

  messages(peer: string): number {
    return this.#peers.get(peer)?.messages ?? 0;
  }

  /** Forgets all peers that are not in `peers`. */
  retain(peers: ReadonlySet<string>): void {
    for (const peer of this.#peers.keys()) {
      if (peers.has(peer)) continue;
      this.#peers.delete(peer);
      this.#ahead.delete(peer);
    }
  }

  #drop(peer: string, origin: string): void {
    const ahead = this.#peers.get(peer)?.ahead;
    ahead?.delete(origin);
    if (ahead?.size === 0) this.#ahead.delete(peer);
  }

  #known(peer: string, bootEpoch: number): Peer {
    const known = this.#peers.get(peer);
    if (known !== undefined && known.bootEpoch >= bootEpoch) return known;
    const fresh = { bootEpoch, held: 0, messages: 0, ahead: new Map<string, number>(), undelivered: none };
    this.#peers.set(peer, fresh);
    this.#ahead.delete(peer);
    return fresh;
  }
}

const none: ReadonlyMap<string, number> = new Map();
