/**
 * What BFFs and the nodes that relay signals and presence send each other. Bodies and states are JSON texts, which
 * nodes do not parse.
 */
import { z } from 'zod';
import { topicNameSchema } from '../messages/topic-name.ts';

/** A BFF renews its list in this interval, in milliseconds. */
export const renewMs = 3_000;
/** A node drops a list that was not renewed for this long, in milliseconds: two renewals may fail. */
export const listLifeMs = 10_000;
/** Members of a topic that are listed. Additional members are only counted. */
export const listedMembers = 100;

const memberSchema = z.object({ id: z.string(), author: z.string(), state: z.string() });
export type RelayedMember = z.output<typeof memberSchema>;

/**
 * A claim that a member is present, or with the state null that it has left. A member can have several claims, also at
 * different BFFs, for example after it has reconnected. The newest claim counts.
 */
const claimSchema = memberSchema.extend({ state: z.string().nullable(), madeMs: z.int() });
export type Claim = z.output<typeof claimSchema>;

/**
 * An entry of a BFF's list. Without a claim, the entry says that the BFF watches the topic. Entries never change, and
 * keys are not reused.
 */
const entrySchema = z.object({ key: z.int(), topic: topicNameSchema, claim: claimSchema.optional() });
export type ListEntry = z.output<typeof entrySchema>;

/** `number` increases with every signal of a BFF. */
const signalSchema = z.object({ number: z.int(), topic: topicNameSchema, author: z.string(), body: z.string() });
export type RelayedSignal = z.output<typeof signalSchema>;

/** Identifies the process of a BFF. */
export const sourceSchema = z.string().min(1).max(64);

/** Changes and renews the node's copy of a BFF's list, and passes on signals. */
export const relayUpdateSchema = z.object({
  source: sourceSchema,
  /** Identifies the copy among the copies of the same source. */
  copy: z.int(),
  /** Counts the updates of the copy. Update 0 creates the copy. */
  seq: z.int().min(0),
  added: z.array(entrySchema),
  removed: z.array(z.int()),
  signals: z.array(signalSchema),
});
export type RelayUpdate = z.output<typeof relayUpdateSchema>;

/** Without the copy, a node passes on only the signals of an update. The BFF then starts a new copy. */
export const relayResponseSchema = z.object({ hasCopy: z.boolean() });

const memberListSchema = z.object({ count: z.int().min(0), members: z.array(memberSchema) });
export type MemberList = z.output<typeof memberListSchema>;

/**
 * An event about a topic that a BFF watches. The BFF gets the members when it begins to watch or to follow the node,
 * and after changes.
 */
export const relayEventSchema = z.discriminatedUnion('type', [
  signalSchema.extend({ type: z.literal('signal'), source: sourceSchema }),
  memberListSchema.extend({ type: z.literal('members'), topic: z.string() }),
]);
export type RelayEvent = z.output<typeof relayEventSchema>;
