import type { MessageProof } from '../contracts/cluster/proof.ts';
import { fromHex, toHex } from '../encoding/bytes.ts';
import { decodeEntry, type Entry } from '../log/entry.ts';
import { nobleTreeHash as hash } from '../merkle/tree-hash.ts';
import { verifyInclusion } from '../merkle/verify.ts';
import { decoded, Refusal } from './refusal.ts';
import { requireSigned, signedHeadOf } from './signed-head.ts';

/**
 * Throws a `Refusal` unless the id is in the log that its origin signed. Returns the entry, if the proof contains the
 * entry.
 */
export function includedEntry(proof: MessageProof): Entry | undefined {
  const { origin, seq } = proof;
  const entry = entryOf(proof);
  const head = signedHeadOf(proof.head);
  requireEqual('origin', { document: origin, head: head.origin, ...(entry && { entry: entry.origin }) });
  requireEqual('seq', { document: seq, ...(entry && { entry: entry.seq }) });
  requireEqual('tree size', { document: proof.treeSize, head: head.size });
  const path = proof.path.map(fromHex);
  const leafHash = fromHex(proof.id);
  if (!verifyInclusion({ hash, leafHash, index: seq, size: head.size, path, root: head.root })) {
    throw new Refusal('path', `The path does not lead from entry ${seq} to the root of ${head.size} entries.`);
  }
  requireSigned(head, 'head');
  return entry;
}

/** The entry that hashes to the id; undefined if it has been erased. */
function entryOf({ id, entry }: MessageProof): Entry | undefined {
  if (typeof entry !== 'string') return undefined;
  const bytes = fromBase64(entry);
  const leafHash = hash.leaf(bytes);
  if (toHex(leafHash) !== id) {
    throw new Refusal('id', `The entry's bytes hash to ${toHex(leafHash)}, expected the id ${id}.`);
  }
  return decoded('entry', () => decodeEntry(bytes));
}

/** Decodes text that the schema has accepted as base64. `Uint8Array.fromBase64` is missing before Node 25. */
function fromBase64(text: string): Uint8Array {
  const binary = atob(text);
  if (btoa(binary) !== text) throw new Refusal('document', 'entry: expected base64 whose unused bits are zero.');
  return Uint8Array.from(binary, (character) => character.charCodeAt(0));
}

function requireEqual(what: string, found: Readonly<Record<string, string | number>>): void {
  if (new Set(Object.values(found)).size > 1) {
    const places = Object.entries(found).map(([place, value]) => `${value} in the ${place}`);
    throw new Refusal('position', `Expected the same ${what} everywhere, found ${places.join(', ')}.`);
  }
}
