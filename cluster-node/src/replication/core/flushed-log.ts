import { isClosing } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { nodeLeaf } from '@grapevine/shared/log/node-root.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { ClosedLogs, NewestClosing } from '../../closed-logs/closed-logs.ts';
import { LogSizes } from '../../closed-logs/log-sizes.ts';
import type { OriginSize } from '../../network/wire/messages.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { RootTree } from './root-tree.ts';

/**
 * The logs of this node and of a peer, as far as they have to be compared. Both lists contain or omit the same closed
 * logs.
 */
export interface Comparison {
  readonly theirs: readonly OriginSize[];
  readonly ours: ReadonlyMap<string, number>;
  /** Entries in all logs of the peer. */
  readonly messages: number;
}

/** What comparisons need to know about the logs that a closing covers. */
interface ClosedPart {
  readonly closing: NewestClosing;
  readonly messages: number;
  /** The log with the newest entry. */
  readonly latest: string;
}

/** What this node has flushed of each log. The node advertises nothing else. */
export class FlushedLog {
  readonly #hash: TreeHash;
  readonly #heads = new Map<string, SignedHead>();
  readonly #closedLogs: ClosedLogs;
  readonly #sizes: LogSizes;
  /** Leaf hashes of the node's root, for origins that have not grown since. */
  readonly #leaves = new Map<string, Uint8Array>();
  /** Origins that have grown since `#tree` was changed. */
  readonly #grown = new Set<string>();
  /** Undefined if an origin was added or removed. */
  #tree: { readonly nodes: RootTree; readonly indexes: ReadonlyMap<string, number> } | undefined;
  #root: Uint8Array | undefined;
  #closed: ClosedPart | undefined;

  constructor(hash: TreeHash, heads: readonly SignedHead[], closedLogs: ClosedLogs) {
    this.#hash = hash;
    this.#closedLogs = closedLogs;
    this.#sizes = new LogSizes(closedLogs);
    for (const head of heads) this.#set(head);
  }

  get vector(): ReadonlyMap<string, number> {
    return this.#sizes.all;
  }

  /** The vector with one entry for all closed logs. */
  summary(): ReadonlyMap<string, number> {
    return this.#sizes.summary();
  }

  heads(): SignedHead[] {
    return [...this.#heads.values()];
  }

  head(origin: string): SignedHead | undefined {
    return this.#heads.get(origin);
  }

  size(origin: string): number {
    return this.#sizes.all.get(origin) ?? 0;
  }

  /** Returns the root over all heads. Nodes with the same messages have the same root. */
  root(): Uint8Array {
    this.#root ??= this.#currentTree().root();
    return this.#root;
  }

  /**
   * Prepares the comparison with a peer's vector. This node must know the closings in that vector. If both nodes name
   * the same closing, the result leaves out the closed logs that neither lists separately, except the logs in `needed`.
   */
  compareWith(vector: readonly OriginSize[], needed: Iterable<string>): Comparison {
    const closings = vector.filter(({ origin }) => isClosing(origin));
    if (closings.length === 0) return { theirs: vector, ours: this.vector, messages: sum(vector) };
    const named = new Map(vector.map(({ origin, size }) => [origin, size]));
    const { closing } = this.#sizes;
    if (closings.length > 1 || closing === undefined || named.get(closing.origin) !== closing.size) {
      const theirs = listOf(this.#closedLogs.expand(named));
      return { theirs, ours: this.vector, messages: sum(theirs) };
    }
    const { closed } = this.#closedLogs;
    const { latest, messages } = this.#aboutClosed(closing);
    const ours = new Map(this.summary());
    for (const origin of [latest, ...needed]) if (this.size(origin) > 0) ours.set(origin, this.size(origin));
    for (const sizes of [named, ours]) sizes.delete(closing.origin);
    for (const origin of ours.keys()) {
      const size = closed.get(origin);
      if (size !== undefined && size > (named.get(origin) ?? 0)) named.set(origin, size);
    }
    const theirs = listOf(named);
    const counted = theirs.reduce((all, { origin }) => all + (closed.get(origin) ?? 0), 0);
    return { theirs, ours, messages: messages - counted + sum(theirs) };
  }

  /** Records that `segments` are on disk. */
  apply(segments: readonly CheckedSegment[]): void {
    for (const { segment } of segments) this.#set(segment.head);
  }

  /** Records that another history has replaced the log of `origin`. Without a head, the log is now empty. */
  replace(origin: string, head: SignedHead | undefined): void {
    this.#heads.delete(origin);
    this.#sizes.delete(origin);
    this.#leaves.delete(origin);
    this.#tree = undefined;
    this.#root = undefined;
    if (head !== undefined) this.#set(head);
  }

  #aboutClosed(closing: NewestClosing): ClosedPart {
    if (this.#closed?.closing !== closing) {
      let messages = 0;
      let latest = '';
      let latestHlc = -1n;
      for (const [origin, size] of this.#closedLogs.closed) {
        messages += size;
        const hlc = this.#heads.get(origin)?.hlc ?? -1n;
        if (hlc > latestHlc) [latest, latestHlc] = [origin, hlc];
      }
      this.#closed = { closing, messages, latest };
    }
    return this.#closed;
  }

  #currentTree(): RootTree {
    if (this.#tree === undefined) {
      const heads = [...this.#heads.values()].filter(({ size }) => size > 0);
      heads.sort((a, b) => (a.origin < b.origin ? -1 : 1));
      const indexes = new Map(heads.map(({ origin }, index) => [origin, index]));
      this.#tree = {
        nodes: new RootTree(
          this.#hash,
          heads.map((head) => this.#leafOf(head)),
        ),
        indexes,
      };
      this.#grown.clear();
    }
    const { nodes, indexes } = this.#tree;
    for (const origin of this.#grown) {
      const head = this.#heads.get(origin);
      const index = indexes.get(origin);
      if (head !== undefined && index !== undefined) nodes.set(index, this.#leafOf(head));
    }
    this.#grown.clear();
    return nodes;
  }

  #leafOf(head: SignedHead): Uint8Array {
    // Copy the hash, because it may be a view of shared memory.
    return this.#leaves.getOrInsertComputed(head.origin, () => new Uint8Array(nodeLeaf(this.#hash, head)));
  }

  #set(head: SignedHead): void {
    if (!this.#heads.has(head.origin)) this.#tree = undefined;
    this.#leaves.delete(head.origin);
    this.#grown.add(head.origin);
    this.#heads.set(head.origin, head);
    this.#sizes.set(head.origin, head.size);
    this.#root = undefined;
  }
}

function listOf(vector: ReadonlyMap<string, number>): OriginSize[] {
  return Array.from(vector, ([origin, size]) => ({ origin, size }));
}

function sum(vector: readonly OriginSize[]): number {
  return vector.reduce((all, { size }) => all + size, 0);
}
