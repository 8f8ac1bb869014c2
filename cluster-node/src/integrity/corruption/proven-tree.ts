import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { foldPeaks } from '@grapevine/shared/merkle/frontier.ts';
import { type NodeId, peaks } from '@grapevine/shared/merkle/geometry.ts';
import { foldLevels } from '@grapevine/shared/merkle/locate-difference.ts';
import { hashLength, type TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import {
  consistencyProof,
  inclusionProof,
  type NodeReader,
  subtreeProof,
} from '@grapevine/shared/merkle/tree-reader.ts';
import { verifyConsistency, verifyInclusion, verifySubtree } from '@grapevine/shared/merkle/verify.ts';
import { corrupted } from '../../store/corruption.ts';

/**
 * Proofs about one origin's log, from this node's stored tree. Every result is checked against the signed head first,
 * which takes some forty hashes. Otherwise a corrupted tree on this disk would look like a fork to other nodes, and its
 * proofs would be worthless. Every method throws `DataCorruption` if the stored tree does not lead to the head.
 */
export class ProvenTree {
  readonly head: SignedHead;
  readonly #tree: NodeReader;
  readonly #hash: TreeHash;

  /** `head` must have been verified already. */
  constructor(tree: NodeReader, head: SignedHead, hash: TreeHash) {
    this.#tree = tree;
    this.head = head;
    this.#hash = hash;
  }

  /** The root of the first `size` entries. `size` is at most the size of the head. */
  rootAt(size: number): Uint8Array {
    return this.#provenRoot(size).root;
  }

  /** The roots of the complete subtrees that make up the tree at `size`, largest first. */
  peaksAt(size: number): Uint8Array[] {
    return this.#provenRoot(size).peaks;
  }

  /** Proves that the head's log begins with its first `size` entries. */
  consistencyWithHead(size: number): Uint8Array[] {
    return this.#provenRoot(size).path;
  }

  /** Proves that the log of `to` entries begins with the log of `from` entries. */
  consistency(from: number, to: number): Uint8Array[] {
    const fromRoot = this.rootAt(from);
    const toRoot = this.rootAt(to);
    const path = consistencyProof(this.#tree, this.#hash, from, to);
    this.#require(verifyConsistency({ hash: this.#hash, from, to, path, fromRoot, toRoot }), to);
    return path;
  }

  /** Proves that the head's log has `leafHash` at `seq`. */
  inclusion(seq: number, leafHash: Uint8Array): Uint8Array[] {
    const { size, root } = this.head;
    const path = inclusionProof(this.#tree, this.#hash, seq, size);
    this.#require(verifyInclusion({ hash: this.#hash, leafHash, index: seq, size, path, root }), seq);
    return path;
  }

  /** The hash of a complete subtree. */
  node(id: NodeId): Uint8Array {
    const { size, root } = this.head;
    const node = this.#tree.node(id.level, id.index);
    const path = subtreeProof(this.#tree, this.#hash, id, size);
    this.#require(verifySubtree({ hash: this.#hash, node, id, size, path, root }), (id.index + 1) * 2 ** id.level - 1);
    return node;
  }

  /** The hashes `depth` levels below the root of a complete subtree, concatenated from left to right. */
  below({ level, index }: NodeId, depth: number): Uint8Array {
    const count = 2 ** depth;
    const nodes = new Uint8Array(count * hashLength);
    for (let i = 0; i < count; i++) nodes.set(this.#tree.node(level - depth, index * count + i), i * hashLength);
    const isWhole = equalBytes(foldLevels(this.#hash, nodes), this.node({ level, index }));
    this.#require(isWhole, (index + 1) * 2 ** level - 1);
    return nodes;
  }

  #provenRoot(size: number): { root: Uint8Array; peaks: Uint8Array[]; path: Uint8Array[] } {
    const { size: to, root: toRoot } = this.head;
    if (size > to) throw new RangeError(`Expected a size of at most ${to}, found ${size}.`);
    const found = peaks(size).map(({ level, index }) => this.#tree.node(level, index));
    const path = consistencyProof(this.#tree, this.#hash, size, to);
    const root = foldPeaks(this.#hash, found);
    this.#require(verifyConsistency({ hash: this.#hash, from: size, to, path, fromRoot: root, toRoot }), size - 1);
    return { root, peaks: found, path };
  }

  #require(isProven: boolean, seq: number): void {
    if (isProven) return;
    const { origin } = this.head;
    throw corrupted(`The stored tree of ${origin} does not lead to its head (entry ${seq}).`, { origin });
  }
}
