import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { foldPeaks } from '@grapevine/shared/merkle/frontier.ts';
import { type DistantTree, locateDifference, WrongTree } from '@grapevine/shared/merkle/locate-difference.ts';
import { verifyConsistency } from '@grapevine/shared/merkle/verify.ts';
import type { LogChecks } from '../../store/stored-log.ts';
import type { ProvenTree } from '../corruption/proven-tree.ts';

/** The tree of one origin's log at a peer. */
export interface PeerTree extends Omit<DistantTree, 'root'> {
  /** Proves that the peer's log of `to` entries begins with its log of `from` entries. */
  consistency(from: number, to: number): Promise<readonly Uint8Array[]>;
}

/** The evidence for one branch of a forked log. */
export interface FoundSide {
  readonly head: SignedHead;
  /** Root at the size of the comparison. */
  readonly root: Uint8Array;
  /** Proves that the head's log begins with the tree of this root. */
  readonly path: readonly Uint8Array[];
  /** Id of the first entry that differs. */
  readonly id: Uint8Array;
}

/** Two branches of a log that the same origin has signed. */
export interface FoundFork {
  readonly origin: string;
  /** The size at which the branches were compared. */
  readonly size: number;
  /** The first entry that differs. */
  readonly seq: number;
  readonly own: FoundSide;
  readonly other: FoundSide;
}

/**
 * Compares this node's log with a peer's log of the same origin, at the smaller of their sizes. Returns undefined if
 * one log is a prefix of the other, which is lag and not a fork. The result is proven. Throws `WrongTree` if the peer's
 * head is not signed by the origin or its tree contradicts the head, and `DataCorruption` if this node's own tree
 * contradicts its head, so that corruption never looks like a fork.
 */
export async function findFork(
  own: ProvenTree,
  head: SignedHead,
  peer: PeerTree,
  { hash, verifier }: LogChecks,
): Promise<FoundFork | undefined> {
  const size = Math.min(own.head.size, head.size);
  if (size === 0) return undefined;
  const ownRoot = own.rootAt(size);
  const peaks = size === head.size && equalBytes(ownRoot, head.root) ? undefined : await peer.peaks(size);
  const root = peaks === undefined ? head.root : foldPeaks(hash, peaks);
  if (equalBytes(ownRoot, root)) return undefined;
  if (!verifier.verify(head)) throw new WrongTree(`Its head of ${head.origin} is not signed by the origin.`);
  const path = size === head.size ? [] : await peer.consistency(size, head.size);
  const claim = { hash, from: size, to: head.size, path, fromRoot: root, toRoot: head.root };
  if (!verifyConsistency(claim)) throw new WrongTree(`Its log of ${head.origin} at ${size} does not lead to its head.`);
  const tree = { node: (level: number, index: number) => own.node({ level, index }) };
  const distant = { root, peaks: async () => peaks ?? [], below: peer.below.bind(peer) };
  const { index, own: ownId, other: otherId } = await locateDifference(tree, distant, hash, size);
  return {
    origin: head.origin,
    size,
    seq: index,
    own: { head: own.head, root: ownRoot, path: own.consistencyWithHead(size), id: ownId },
    other: { head, root, path, id: otherId },
  };
}
