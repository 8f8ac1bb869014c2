import { z } from 'zod';
import { maxEntryBytes } from '../../log/entry.ts';
import { maxTreeSize } from '../../merkle/geometry.ts';
import { hashSchema, originSchema } from '../input/identifiers.ts';
import { signedHeadSchema } from '../node-api.ts';

/** A tree of 2^48 leaves has 48 levels. A consistency proof has one more hash, for the subtree at which it starts. */
export const pathSchema = z.array(hashSchema).max(49);

/** Proves that an entry is in its origin's signed log, without trust in the node. */
const entryProofSchema = z.object({
  id: hashSchema,
  origin: originSchema,
  seq: z.int().min(0).max(maxTreeSize),
  /** Size of the tree that `path` belongs to; equal to the head's size. */
  treeSize: z.int().min(1).max(maxTreeSize),
  /** Sibling hashes from the leaf to the root (RFC 6962 section 2.1.1). */
  path: pathSchema,
  /** Base64 of the canonical entry bytes; null or absent when the message has been erased. */
  entry: z
    .base64()
    .max(4 * Math.ceil(maxEntryBytes / 3))
    .nullish(),
  head: signedHeadSchema,
});

export const messageProofSchema = entryProofSchema.extend({
  erasure: entryProofSchema.nullish().describe('The proof of the record that requested the erasure of the message.'),
});
export type MessageProof = z.infer<typeof messageProofSchema>;

/** Two heads of one origin, and the proof that the older log is a prefix of the newer log (RFC 6962 section 2.1.2). */
export const consistencyProofSchema = z.object({
  older: signedHeadSchema,
  newer: signedHeadSchema,
  path: pathSchema,
});
export type ConsistencyProof = z.infer<typeof consistencyProofSchema>;

/**
 * Like a consistency proof, but its path leads to `root`, which the newer log had at the size of the older head, and
 * which differs from the older head's root.
 */
export const forkProofSchema = consistencyProofSchema.extend({ root: hashSchema });
