import assert from 'node:assert/strict';
import { ed25519 } from '@noble/curves/ed25519.js';
import { sha256 } from '@noble/hashes/sha2.js';
import type { ConsistencyProof, MessageProof } from '../contracts/cluster/proof.ts';
import type { SignedHeadJson } from '../contracts/node-api.ts';
import { toHex } from '../encoding/bytes.ts';
import { type Entry, encodeEntry } from '../log/entry.ts';
import { type HeadSigner, headBytes, originIdOf } from '../log/head.ts';
import { hlcToHex } from '../log/hlc.ts';
import { referenceConsistency, referenceInclusion, referenceRoot } from '../merkle/reference-tree.fixture.ts';
import { nobleTreeHash as hash } from '../merkle/tree-hash.ts';

/** An origin with a log of 21 entries. */
export class Origin {
  readonly #secret: Uint8Array;
  readonly publicKey: Uint8Array;
  readonly id: string;
  readonly entries: readonly Entry[];
  readonly leaves: readonly Uint8Array[];

  /** `content` replaces fields of all entries. */
  constructor(seed: number, content: Partial<Entry> = {}) {
    this.#secret = new Uint8Array(32).fill(seed);
    this.publicKey = ed25519.getPublicKey(this.#secret);
    this.id = originIdOf(this.publicKey, sha256);
    this.entries = Array.from({ length: 21 }, (_, seq) => ({
      origin: this.id,
      seq,
      hlc: BigInt(seq),
      topic: 'orders',
      author: 'alice',
      contentType: 'text/plain',
      headers: { n: String(seq) },
      body: new TextEncoder().encode(`message ${seq} of ${seed}`),
      ...content,
    }));
    this.leaves = this.entries.map((entry) => hash.leaf(encodeEntry(entry)));
  }

  get signer(): HeadSigner {
    return { origin: this.id, publicKey: this.publicKey, sign: (bytes) => ed25519.sign(bytes, this.#secret) };
  }

  head(size: number, leaves = this.leaves): SignedHeadJson {
    const head = { origin: this.id, size, root: referenceRoot(hash, leaves.slice(0, size)), hlc: BigInt(size) };
    return {
      ...head,
      root: toHex(head.root),
      hlc: hlcToHex(head.hlc),
      publicKey: toHex(this.publicKey),
      signature: toHex(ed25519.sign(headBytes(head), this.#secret)),
    };
  }

  proof(seq: number, size: number): MessageProof {
    return {
      id: toHex(this.leaves[seq] ?? assert.fail()),
      origin: this.id,
      seq,
      treeSize: size,
      path: referenceInclusion(hash, seq, this.leaves.slice(0, size)).map(toHex),
      entry: encodeEntry(this.entries[seq] ?? assert.fail()).toBase64(),
      head: this.head(size),
    };
  }

  consistency(from: number, to: number): ConsistencyProof {
    const path = from === 0 ? [] : referenceConsistency(hash, from, this.leaves.slice(0, to));
    return { older: this.head(from), newer: this.head(to), path: path.map(toHex) };
  }
}
