import { emptyRoot, hashLength, type TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';

/**
 * The tree of a node's root, with one leaf for each log. Changing a leaf hashes only the nodes above it, so it takes
 * about the same time with 10,000 logs as with ten.
 */
export class RootTree {
  readonly #hash: TreeHash;
  /**
   * The hashes of each level, concatenated, the leaves first. A last node without a sibling is repeated in the level
   * above.
   */
  readonly #levels: Uint8Array[] = [];

  constructor(hash: TreeHash, leaves: readonly Uint8Array[]) {
    this.#hash = hash;
    let level = new Uint8Array(leaves.length * hashLength);
    for (const [i, leaf] of leaves.entries()) level.set(leaf, i * hashLength);
    this.#levels.push(level);
    while (level.length > hashLength) {
      const paired = level.length - (level.length % (2 * hashLength));
      const above = new Uint8Array(paired / 2 + level.length - paired);
      above.set(hash.parents(level.subarray(0, paired)));
      above.set(level.subarray(paired), paired / 2);
      this.#levels.push(above);
      level = above;
    }
  }

  /** Replaces leaf number `index`. */
  set(index: number, leaf: Uint8Array): void {
    let node = leaf;
    let at = index;
    for (const level of this.#levels) {
      level.set(node, at * hashLength);
      const left = at - (at % 2);
      const pair = level.subarray(left * hashLength, (left + 2) * hashLength);
      node =
        pair.length === hashLength ? pair : this.#hash.node(pair.subarray(0, hashLength), pair.subarray(hashLength));
      at = left / 2;
    }
  }

  root(): Uint8Array {
    const top = this.#levels.at(-1);
    return top === undefined || top.length === 0 ? emptyRoot() : top.slice();
  }
}
