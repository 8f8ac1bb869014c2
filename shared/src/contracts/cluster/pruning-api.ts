/** What nodes ask each other before they destroy anything, and when they compare their messages. */
import { z } from 'zod';

const seq = z
  .int()
  .min(0)
  .max(2 ** 48 - 1);

const range = z.object({ firstSeq: seq, endSeq: seq });

/**
 * Forms of records that not every release can read. Nodes write a new form only while every member can read it. An
 * entry stays in this list while nodes of the previous release look for that entry.
 */
export const newForms: Readonly<Record<string, string>> = {};

export const pruningStateSchema = z.object({
  /** A consistency token for everything that the node has. */
  token: z.string(),
  /** A digest of the node's retention rules and of `pruneAfterSeconds`. */
  rules: z.string(),
  /** A digest of each setting that decides what the node erases, by name. */
  settings: z.record(z.string(), z.string()).readonly(),
  /** False while the node may have messages whose erasure it has missed. */
  isReconciled: z.boolean(),
  /** Whether the node has compared all its messages, and waits only for votes on some messages. */
  hasCompared: z.boolean(),
  /** The node still has every erasure and every end of a key that was written after this time. */
  keptSinceMs: z.int().min(0),
  /** The other members that the node has not forgotten. */
  members: z.array(z.string()),
  /** The node's `node.queues.voters`. */
  voters: z.array(z.string()).readonly(),
  /** The `newForms` that the node can read. */
  reads: z.array(z.string()),
});
export type PruningState = z.infer<typeof pruningStateSchema>;

/** What a node learns when it asks a member for its state. */
export interface StatusPollResponse {
  /** The time of the member's wall clock; undefined if the member has not reported its time. */
  readonly wallMs: number | undefined;
  /**
   * `refused`: the member's clock is so far from this node's clock that the member refuses the request.
   * `earlier-release`: the member runs a release before 0.4.0, which has no such state. That release is not supported
   * and could not copy pruned logs, but gossip admits such a member.
   */
  readonly state: PruningState | 'earlier-release' | 'refused';
}

/** Which entries of a log a node has not erased, from a requested entry on. */
export const holdingsSchema = z.object({
  /** The start of the pruned range that contains the requested entry. That entry itself if it is not pruned. */
  prunedFrom: seq,
  /**
   * The first entry that this response does not describe. This is the requested entry itself if the node's log does not
   * have that entry.
   */
  endSeq: seq,
  held: z.array(seq),
  /** The range of unconfirmed hash-only entries: the node may have erased these entries by mistake. */
  unchecked: range.optional(),
  /**
   * The part of `unchecked` that is also *unverified*: not even one member has found that these messages were rightly
   * erased. Null if there are no such entries.
   */
  doubted: range.nullable(),
  /** Whether the node has an open fork in this log or in another log; absent without a fork. */
  fork: z.enum(['this-log', 'other-log']).optional(),
  /**
   * The node's roots at `endSeq` and at the end of its log. After a fork, these roots show which history the node has.
   */
  roots: z.array(z.object({ size: seq, root: z.string() })),
  /** Entries that the node has pruned, or erased on request. */
  final: z.array(range),
});
export type Holdings = z.infer<typeof holdingsSchema>;
