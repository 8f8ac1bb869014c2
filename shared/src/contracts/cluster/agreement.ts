/** What a node reports about differences between members that equal roots do not show. */
import { z } from 'zod';

const namesSchema = z.array(z.string()).readonly();
const countSchema = z.int().min(0);

const memberDifferencesSchema = z.object({
  /**
   * The members, perhaps this node too, whose clocks are more than 30 s from the clocks of most members. `aheadSeconds`
   * is negative for a clock that is behind.
   */
  wrongClocks: z.array(z.object({ node: z.string(), aheadSeconds: z.number() })).readonly(),
  /** The members whose `retention` or `pruneAfterSeconds` differs from this node's. */
  otherRules: namesSchema,
});
export type MemberDifferences = z.infer<typeof memberDifferencesSchema>;

/** The node may show erased messages, because it has missed entries that are gone everywhere. */
const staleMessagesSchema = z.object({
  /** The messages that the node has found to be erased at some members, but not at a majority. */
  messages: countSchema,
  /** The members at which these messages are erased. */
  erasedAt: namesSchema,
  /** The members that do not respond, have other rules, or have to compare their own messages first. */
  waitsFor: namesSchema,
  /** Whether an operator has to act, because no majority is possible or the messages cannot be set aside. */
  needsDecision: z.boolean(),
});
export type StaleMessagesReport = z.infer<typeof staleMessagesSchema>;

/**
 * The node may be missing messages of which it has only the hashes, because this node or its source has erased these
 * messages too early.
 */
const hashOnlySchema = z.object({
  /** The messages that the node has found at other members, and cannot fetch yet. */
  messages: countSchema,
  /** How many of these messages the node can never fetch, because it has pruned their entries. */
  pruned: countSchema,
  /** The members that keep these messages. */
  keptAt: namesSchema,
  /** The members that do not respond, have other rules, or have to compare their own messages first. */
  waitsFor: namesSchema,
});
export type HashOnlyReport = z.infer<typeof hashOnlySchema>;

export const agreementSchema = memberDifferencesSchema.extend({
  leftovers: staleMessagesSchema.nullable(),
  holes: hashOnlySchema.nullable(),
});
export type Agreement = z.infer<typeof agreementSchema>;

/** The field of GraphQL's `ClusterNode` that `agreementSchema` decodes. */
export const agreementFields = `agreement {
  wrongClocks { node aheadSeconds } otherRules
  leftovers { messages erasedAt waitsFor needsDecision } holes { messages pruned keptAt waitsFor }
}`;
