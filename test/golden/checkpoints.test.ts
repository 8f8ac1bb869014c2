/**
 * The exact text of checkpoints, and the hashes of proofs. Go's `sumdb/note` and `sumdb/tlog` accept checkpoints.json:
 * `go run checkpoints.go` in this directory shows it. A failure here means that such tools no longer verify our logs.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { signCheckpoint } from '@grapevine/cluster-node/integrity/checkpoint.ts';
import { signerFromKey } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import { nodeTreeHash as hash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { referenceRoot } from '@grapevine/shared/merkle/reference-tree.fixture.ts';
import { consistencyProof, inclusionProof, rootAt } from '@grapevine/shared/merkle/tree-reader.ts';

const golden = JSON.parse(readFileSync(new URL('checkpoints.json', import.meta.url), 'utf8'));

const signer = signerFromKey(new Uint8Array(32).fill(7));
const entries = Array.from({ length: 13 }, (_, seq) => `entry ${seq}`);
const ids = entries.map((entry) => hash.leaf(Buffer.from(entry)));
const tree = { node: (level, index) => referenceRoot(hash, ids.slice(index << level, (index + 1) << level)) };
const inHex = (hashes) => hashes.map((one) => one.toHex());
const checkpointAt = (size) =>
  signCheckpoint({ origin: signer.origin, size, root: rootAt(tree, hash, size), hlc: 1n }, signer);

test('checkpoints and proofs are those that Go has verified', () => {
  const found = {
    entries,
    older: checkpointAt(6),
    newer: checkpointAt(13),
    consistency: inHex(consistencyProof(tree, hash, 6, 13)),
    inclusions: [0, 5, 12].map((seq) => ({
      seq,
      id: ids[seq].toHex(),
      path: inHex(inclusionProof(tree, hash, seq, 13)),
    })),
  };
  assert.deepEqual(found, golden);
});
