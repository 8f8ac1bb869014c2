import { z } from 'zod';
import { expected } from '../input/expected.ts';
import { hashSchema, hlcSchema, originSchema, sizeSchema, tokenSchema } from '../input/identifiers.ts';
import { limits } from '../limits.ts';
import { type DraftInput, draftSchema } from './message.ts';

/** Limits the number of messages in a request before their content is checked. */
export const fewDrafts = z.custom<readonly unknown[]>(
  (value) => Array.isArray(value) && value.length >= 1 && value.length <= limits.publishBatch,
  expected(`1 to ${limits.publishBatch} messages`),
);

/** How long a publish waits for other nodes by default, in milliseconds. */
export const defaultTimeoutMs = 5_000;

/**
 * A publish of one caller. The author is the subject of the verified identity. Either all drafts are accepted, in
 * order, or none. Other nodes may receive the messages in parts. If a draft is invalid, the problem document contains
 * its index as `message`.
 */
export const publishRequestSchema = z.strictObject({
  messages: fewDrafts.pipe(z.array(draftSchema)),
  /** Number of nodes, including the accepting node, that must flush the messages before the response is sent. */
  acks: z.int().min(1).max(limits.acks).default(1),
  timeoutMs: z.int().min(0).max(limits.waitMs).default(defaultTimeoutMs),
});
export type PublishRequest = z.infer<typeof publishRequestSchema>;
export type PublishRequestInput = Omit<z.input<typeof publishRequestSchema>, 'messages'> & {
  readonly messages: readonly DraftInput[];
};

export const publishResultSchema = z.object({
  id: hashSchema,
  origin: originSchema,
  seq: sizeSchema,
  hlc: hlcSchema,
  /** True if the idempotency key was used before; this is then the first message with the key, not a new message. */
  duplicate: z.boolean(),
  heldBy: z.int().min(1),
  /**
   * Whether this message may still be replaced on all nodes by another message with the same idempotency key. False
   * without a key.
   */
  idMayChange: z.boolean(),
  /**
   * The content type with which the message is stored. Present, except for a duplicate, if a schema has changed the
   * content type of any message in the request.
   */
  contentType: z.string().optional(),
});
export type PublishResult = z.infer<typeof publishResultSchema>;

/** Status 201 if `acks` nodes have all messages, 202 if `timeoutMs` passed first; `heldBy` is correct in both cases. */
export const publishResponseSchema = z.object({
  results: z.array(publishResultSchema),
  token: tokenSchema,
});
export type PublishResponse = z.infer<typeof publishResponseSchema>;
