import type { MessageData } from '@grapevine/client/message.ts';
import type { ProofData } from '@grapevine/client/reading/proofs.ts';
import { z } from 'zod';
import { backwardSchema, forwardSchema } from './page-info.ts';

export interface Message extends MessageData {
  readonly origin: string;
  readonly seq: number;
}
/** The library declares the fields of a message, and GraphQL guarantees their types. */
const messageSchema = z.custom<Message>((value) => typeof value === 'object' && value !== null);

const topicSchema = z.object({ name: z.string(), count: z.number(), lastMessageAt: z.string() });
export type Topic = z.infer<typeof topicSchema>;

export const topicsSchema = z.object({
  topics: z.object({
    edges: z.array(z.object({ node: topicSchema })),
    pageInfo: forwardSchema,
  }),
});
export const topicsQuery = `query Topics($pattern: String, $after: String) { topics(first: 50, pattern: $pattern, after: $after) {
  edges { node { name count lastMessageAt } } pageInfo { hasNextPage endCursor }
} }`;

export const pageSchema = z.object({
  messages: z.object({
    edges: z.array(z.object({ node: messageSchema })),
    pageInfo: backwardSchema,
    consistencyToken: z.string(),
  }),
});

/** The argument `filter` of a page. Times are in ISO 8601. */
export interface MessageFilter {
  readonly author?: string;
  readonly key?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly from?: string;
  readonly until?: string;
}

export const addedSchema = z.object({ event: z.object({ message: messageSchema }) });

export const seenSchema = z.object({
  messageSeen: z.object({ node: z.string(), id: z.string().nullable(), atMs: z.number() }),
});
export const seenSubscription = 'subscription Seen($topic: String!) { messageSeen(topic: $topic) { node id atMs } }';

export const publishSchema = z.object({
  publish: z.object({ heldBy: z.number(), message: z.object({ id: z.string() }) }),
});
export const publishMutation = `mutation Publish($topic: String!, $body: String!) {
  publish(input: { topic: $topic, body: $body, contentType: "text/plain" }) { heldBy message { id } }
}`;

export const headFields = 'origin size root hlc publicKey signature';
export const messageAnswerSchema = z.object({ message: messageSchema.nullable() });
/** The proof is not decoded here, because the verifier validates it completely. */
export const proofAnswerSchema = z.custom<ProofData>();
