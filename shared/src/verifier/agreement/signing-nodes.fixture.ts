import assert from 'node:assert/strict';
import type { ProofRequest, StatementRequest } from '../../contracts/cluster/audit.ts';
import { signStatement } from '../../contracts/cluster/statement.ts';
import { fromHex, toHex } from '../../encoding/bytes.ts';
import { nodeLeaf } from '../../log/node-root.ts';
import { referenceConsistency, referenceRoot } from '../../merkle/reference-tree.fixture.ts';
import { nobleTreeHash as hash } from '../../merkle/tree-hash.ts';
import { Origin } from '../origin.fixture.ts';
import type { AgreementSource } from './agreement-source.ts';
import type { ShownNode } from './finding.ts';
import type { Heads } from './signed-round.ts';

const keys = [1, 2, 3].map((seed) => new Origin(seed));
const [written, branch] = [new Origin(8), new Origin(9)];

/** Up to three honest nodes. They hold closed logs, and parts of one log that grows. */
export class SigningNodes implements AgreementSource {
  readonly shown: readonly ShownNode[];
  /** How much of the growing log each node has; at most 21. */
  sizes: readonly number[] = [4, 4, 4];
  /** The nodes that have another branch of it. */
  forked: readonly string[] = [];
  closedLogs = 1;
  /** Counts consistency proofs. */
  provided = 0;

  constructor(names: readonly string[]) {
    this.shown = names.map((name, i) => ({ name, origin: keys[i]?.id ?? assert.fail(), reachable: true }));
  }

  async statement({ node, nonce }: StatementRequest, withHeads: boolean): Promise<unknown> {
    const heads = this.#heads(node);
    const leaves = heads.map((head) => nodeLeaf(hash, { ...head, root: fromHex(head.root) }));
    const claims = { node, members: this.shown, root: toHex(referenceRoot(hash, leaves)) };
    const { signer } = keys[this.#indexOf(node)] ?? assert.fail();
    return { ...signStatement(nonce, claims, signer), ...(withHeads && { heads }) };
  }

  async proofs(requests: readonly ProofRequest[]): Promise<unknown[]> {
    this.provided += requests.length;
    return requests.map(({ node, from, to }) => ({
      root: toHex(referenceRoot(hash, this.#leaves(node).slice(0, from))),
      path: referenceConsistency(hash, from, this.#leaves(node).slice(0, to)).map(toHex),
    }));
  }

  async reportedHeads(): Promise<unknown> {
    return this.shown.map(({ name }) => ({ name, heads: this.#heads(name) }));
  }

  #heads(node: string): Heads {
    const closed = Array.from({ length: this.closedLogs }, (_, i) => {
      return { origin: i.toString(16).padStart(32, '0'), size: 7, root: 'c'.repeat(64) };
    });
    const leaves = this.#leaves(node);
    const growing = { origin: written.id, size: leaves.length, root: toHex(referenceRoot(hash, leaves)) };
    return leaves.length === 0 ? closed : [...closed, growing];
  }

  #leaves(node: string): readonly Uint8Array[] {
    return (this.forked.includes(node) ? branch : written).leaves.slice(0, this.sizes[this.#indexOf(node)]);
  }

  #indexOf(node: string): number {
    return this.shown.findIndex(({ name }) => name === node);
  }
}
