/** What auditors read: heads of logs, and proofs between them. This data contains no topics and no texts. */
import { z } from 'zod';
import { maxTreeSize } from '../../merkle/geometry.ts';
import { expected } from '../input/expected.ts';
import { hashSchema, originSchema, sizeSchema } from '../input/identifiers.ts';
import { limits } from '../limits.ts';
import { memberStateSchema, type SignedHeadJson, signedHeadSchema } from '../node-api.ts';
import { pathSchema } from './proof.ts';
import { nodeNameSchema } from './repair.ts';

/**
 * Auditors need one of these scopes. `cluster:read` is not enough, because proofs contain the ids of messages of all
 * topics.
 */
export const auditScopes = ['cluster:audit', 'cluster:admin'] as const;

export const headsRequestSchema = z.object({ node: nodeNameSchema, after: originSchema.optional() });
export type HeadsRequest = z.infer<typeof headsRequestSchema>;

/** One log at one node. */
export const logRequestSchema = z.object({ node: nodeNameSchema, origin: originSchema });
export type LogRequest = z.infer<typeof logRequestSchema>;

const treeSizeSchema = sizeSchema.lt(maxTreeSize);
export const proofRequestSchema = logRequestSchema.extend({ from: treeSizeSchema, to: treeSizeSchema });
export type ProofRequest = z.infer<typeof proofRequestSchema>;

export const auditNodeSchema = z.object({
  name: nodeNameSchema,
  origin: originSchema.describe('The log that the node writes.'),
  state: memberStateSchema,
});
export type AuditNode = z.infer<typeof auditNodeSchema>;

export const headsPageSchema = z.object({
  items: z.array(signedHeadSchema).max(limits.pageSize).describe('In the order of their origins.'),
  next: originSchema.nullable().describe('The `after` of the next page; null on the last one.'),
});
export type HeadsPage = z.infer<typeof headsPageSchema>;

export const prefixProofSchema = z.object({
  root: hashSchema.describe('The root of the first `from` entries at this node.'),
  path: pathSchema.describe('Proves that the first `to` entries begin with those (RFC 6962 section 2.1.2).'),
});
export type PrefixProof = z.infer<typeof prefixProofSchema>;

export const checkpointSchema = z.object({
  note: z.string().describe('The checkpoint as a signed note.'),
  verifierKey: z.string().describe('The key of the node that signed it, as `NAME+ID+KEY`.'),
});
export type Checkpoint = z.infer<typeof checkpointSchema>;

/** The largest list of members. */
export const maxAuditedNodes = 4_096;
/** Bounds the memory of an auditor. A cluster gets one more log per node that is replaced. */
export const maxAuditedLogs = 100_000;

export const nonceSchema = z.string().regex(/^[0-9a-f]{32}$/, expected('32 hexadecimal digits'));
export const statementRequestSchema = z.object({ node: nodeNameSchema, nonce: nonceSchema });
export type StatementRequest = z.infer<typeof statementRequestSchema>;

/** An origin is the hash of a public key, so it identifies the key. */
export const nodeKeySchema = z.object({ name: nodeNameSchema, origin: originSchema });

/** What a node signs together with a caller's nonce; see `statementBytes`. */
export const statementSchema = z.object({
  node: nodeNameSchema,
  origin: originSchema,
  members: z.array(nodeKeySchema).max(maxAuditedNodes),
  /** The node's root, which covers origin, size and root of all its heads. */
  root: hashSchema,
  publicKey: signedHeadSchema.shape.publicKey,
  signature: signedHeadSchema.shape.signature,
});
export type Statement = z.infer<typeof statementSchema>;

/** The heads come without pages, because all heads must be from the same moment. */
export const fullStatementSchema = statementSchema.extend({ heads: z.array(signedHeadSchema).max(maxAuditedLogs) });
export type FullStatement = z.infer<typeof fullStatementSchema>;

/** Returns the first `limit` heads whose origins follow `after`, in the order of their origins. */
export function headsAfter(heads: readonly SignedHeadJson[], after = '', limit = heads.length): SignedHeadJson[] {
  return heads
    .filter(({ origin }) => origin > after)
    .sort((a, b) => (a.origin < b.origin ? -1 : 1))
    .slice(0, limit);
}
