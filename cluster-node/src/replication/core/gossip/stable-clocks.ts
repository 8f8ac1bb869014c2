import type { SignedHead } from '@grapevine/shared/log/head.ts';
import type { OriginSize } from '../../../network/wire/messages.ts';
import type { FlushedLog } from '../flushed-log.ts';

/** This node's own log at one of its commits. */
type OwnHead = Pick<SignedHead, 'size' | 'hlc'>;

/** What a report will prove once this node has flushed the first `size` entries of the peer's log. */
interface Pending {
  readonly size: number;
  readonly hlc: bigint;
}

interface Peer {
  readonly bootEpoch: number;
  /** Newest proven clock value. */
  hlc: bigint;
  /** In the order of the reports, so both `size` and `hlc` ascend. */
  pending: Pending[];
}

/**
 * How many of this node's own commits are remembered, to look up the clock value for a size that a peer reports. Far
 * more than happen between a commit and its acknowledgement.
 */
const maxOwnHeads = 256;
/**
 * The most reports of one peer that wait until this node has the peer's entries. The limit is reached only while this
 * node is far behind; a new report then replaces the latest report.
 */
const maxPending = 64;

/**
 * For each peer, the clock value up to which this node has everything that the peer has written or ever will write. A
 * message with a clock value up to that keeps its position in topic order: no message of that peer can arrive later and
 * sort before it.
 *
 * A peer that has flushed an entry has moved its clock past it, so everything it writes afterwards sorts later
 * (Lamport, 1978). Peers report the size of their own log together with the sizes of other logs. For example, a peer
 * reports 7 entries of its own, and an entry of another log with the clock value 100. Its eighth entry will then be
 * later than 100. So once this node has flushed those 7 entries, it has everything of the peer up to 100.
 */
export class StableClocks {
  readonly #ownOrigin: string;
  readonly #flushed: FlushedLog;
  readonly #ownHeads: OwnHead[] = [];
  readonly #peers = new Map<string, Peer>();

  constructor(ownOrigin: string, flushed: FlushedLog) {
    this.#ownOrigin = ownOrigin;
    this.#flushed = flushed;
    this.#noteOwnHead();
  }

  /** Records what `peer` has flushed at one moment: `size` entries of its own log, and `sizes` of some other logs. */
  note(peer: string, bootEpoch: number, size: number, sizes: readonly OriginSize[]): void {
    const known = this.#known(peer, bootEpoch);
    const hlc = this.#newestIn(sizes);
    const last = known.pending.at(-1);
    if (hlc <= known.hlc || (last !== undefined && (hlc <= last.hlc || size < last.size))) return;
    if (last?.size === size || known.pending.length >= maxPending) known.pending.pop();
    known.pending.push({ size, hlc });
    this.#settle(peer, known);
  }

  /** Records that more of the log of `origin` has been flushed here. */
  reached(origin: string): void {
    if (origin === this.#ownOrigin) this.#noteOwnHead();
    const known = this.#peers.get(origin);
    if (known !== undefined) this.#settle(origin, known);
  }

  /** The clock value up to which all that `peer` can have written is here. */
  of(peer: string): bigint {
    // A log is in the order of its clock: what comes after its last entry is later than that.
    const written = this.#flushed.head(peer)?.hlc ?? 0n;
    const proven = this.#peers.get(peer)?.hlc ?? 0n;
    return proven > written ? proven : written;
  }

  /** Forgets all peers that are not in `peers`. */
  retain(peers: ReadonlySet<string>): void {
    for (const peer of this.#peers.keys()) if (!peers.has(peer)) this.#peers.delete(peer);
  }

  #noteOwnHead(): void {
    const head = this.#flushed.head(this.#ownOrigin);
    if (head === undefined) return;
    this.#ownHeads.push({ size: head.size, hlc: head.hlc });
    if (this.#ownHeads.length > maxOwnHeads) this.#ownHeads.shift();
  }

  /** The newest clock value, as far as this node knows, among the first `size` entries of each log. */
  #newestIn(sizes: readonly OriginSize[]): bigint {
    let newest = 0n;
    for (const { origin, size } of sizes) {
      const head = this.#flushed.head(origin);
      const covered =
        origin === this.#ownOrigin
          ? this.#ownHeads.findLast((own) => own.size <= size)
          : head !== undefined && head.size <= size
            ? head
            : undefined;
      if (covered !== undefined && covered.hlc > newest) newest = covered.hlc;
    }
    return newest;
  }

  #settle(peer: string, known: Peer): void {
    const held = this.#flushed.size(peer);
    const proven = known.pending.findLast(({ size }) => size <= held);
    if (proven === undefined) return;
    known.hlc = proven.hlc;
    known.pending = known.pending.filter(({ size }) => size > held);
  }

  #known(peer: string, bootEpoch: number): Peer {
    const known = this.#peers.get(peer);
    if (known !== undefined && known.bootEpoch >= bootEpoch) return known;
    // A restarted peer may have been restored from a backup, so its earlier reports prove nothing any more.
    const fresh = { bootEpoch, hlc: 0n, pending: [] };
    this.#peers.set(peer, fresh);
    return fresh;
  }
}
