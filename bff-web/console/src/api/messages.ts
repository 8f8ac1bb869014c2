import { type MessageData, messageFields } from '@grapevine/client/message.ts';
import { z } from 'zod';

export interface Message extends MessageData {
  readonly origin: string;
  readonly seq: number;
}
/** The library declares the fields of a message, and GraphQL guarantees their types. */
const messageSchema = z.custom<Message>((value) => typeof value === 'object' && value !== null);

const fields = `${messageFields} origin seq`;

const topicSchema = z.object({ name: z.string(), count: z.number(), lastMessageAt: z.string() });
export type Topic = z.infer<typeof topicSchema>;

export const topicsSchema = z.object({
  topics: z.object({
    edges: z.array(z.object({ node: topicSchema })),
    pageInfo: z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() }),
  }),
});
export const topicsQuery = `query Topics($after: String) { topics(first: 100, after: $after) {
  edges { node { name count lastMessageAt } } pageInfo { hasNextPage endCursor }
} }`;

export const pageSchema = z.object({
  messages: z.object({ edges: z.array(z.object({ node: messageSchema })) }),
});
export const pageQuery = `query Page($topic: String!, $last: Int!) { messages(topic: $topic, last: $last) {
  edges { node { ${fields} } }
} }`;

export const eraseSchema = z.object({ eraseMessage: z.object({ id: z.string() }) });
export const eraseMutation = 'mutation Erase($id: ID!) { eraseMessage(id: $id) { id } }';

export const addedSchema = z.object({ messageAdded: z.object({ message: messageSchema }) });
export const addedSubscription = `subscription Added($topic: String!) { messageAdded(topic: $topic) {
  message { ${fields} }
} }`;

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
/** The proof is not decoded here, because the verifier validates it completely. */
export const messageAnswerSchema = z.object({ message: messageSchema.nullable() });
export const messageQuery = `query Message($id: ID!) { message(id: $id) { ${fields} } }`;
export const proofAnswerSchema = z.object({ inclusionProof: z.unknown() });
export const proofQuery = `query Proof($id: ID!) { inclusionProof(id: $id) {
  id origin seq treeSize path entry head { ${headFields} }
} }`;
