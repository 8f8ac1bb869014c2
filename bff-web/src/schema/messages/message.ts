import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import type { MessageProof } from '@grapevine/shared/contracts/cluster/proof.ts';
import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { defaultContentType } from '@grapevine/shared/contracts/messages/media-type.ts';
import type { Draft, Message, PublicMessage } from '@grapevine/shared/contracts/messages/message.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { decodeToken, encodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import { topicRule } from '@grapevine/shared/log/topic-syntax.ts';
import type { GraphContext } from '../../context/graph-context.ts';
import { builder } from '../builder.ts';
import { InclusionProofType } from '../cluster/inclusion-proof.ts';
import { NodeType } from '../node.ts';

/** Cost of a separate request to a node for the proof. */
const proofRules: FieldRules = { cost: 10, standsWithTopics: false };

export const MessageType = builder.objectRef<Message>('Message').implement({
  description: 'One message. Messages never change.',
  interfaces: [NodeType],
  fields: (t) =>
    ({
      id: t.exposeID('id', { description: 'SHA-256 over the message’s canonical bytes (RFC 6962 leaf hash), in hex.' }),
      topic: t.exposeString('topic'),
      author: t.exposeString('author', { description: 'The principal that published it.' }),
      contentType: t.exposeString('contentType'),
      body: t.exposeString('body'),
      headers: t.expose('headers', {
        type: 'JSON',
        nullable: true,
        description: 'An object of names and text values.',
      }),
      key: t.exposeString('key', { nullable: true, description: 'Subject of the message, chosen by its author.' }),
      origin: t.exposeID('origin', {
        description:
          'The log that contains the message. A node writes one log, and a new one after it has lost its disk or key.',
      }),
      seq: t.expose('seq', { type: 'BigInt', description: 'Sequence number in this log, from 0 without gaps.' }),
      createdAt: t.field({
        type: 'DateTime',
        description: 'When its origin accepted it, by the cluster’s hybrid clock.',
        resolve: ({ hlc }) => hlcHexMs(hlc),
      }),
      inclusionProof: t.field({
        type: InclusionProofType,
        nullable: true,
        description: 'Proves, without trust in any server, that the message is in its origin’s signed log.',
        extensions: { ...proofRules },
        resolve: (message, _args, context) => proofOf(message, context),
      }),
    }) satisfies EveryField<PublicMessage>,
});

/**
 * The nodes that are asked first may all be missing a new message. With a token for the message, only nodes that have
 * the message respond.
 */
async function proofOf({ id, origin, seq }: Message, context: GraphContext): Promise<MessageProof | undefined> {
  const { cluster, caller, consistency, loaders } = context;
  const proof = await loaders.proofs.load(id);
  if (proof !== undefined) return proof;
  const own = encodeToken(new Map([[origin, seq + 1]]));
  return cluster.proof(caller, id, joinTokens(own, consistency === undefined ? undefined : decodeToken(consistency)));
}

/** The members of `PublishInput` that describe the message. */
export const draftFields = (t: PothosSchemaTypes.InputFieldBuilder<typeof builder.$inferSchemaTypes, 'InputObject'>) =>
  ({
    topic: t.string({ required: true, description: topicRule }),
    body: t.string({ required: true, description: `At most ${limits.messageBodyBytes} bytes of UTF-8.` }),
    contentType: t.string({ description: `A media type. Default: ${defaultContentType}.` }),
    key: t.string({ description: 'Subject of the message; at most 256 bytes of UTF-8.' }),
    headers: t.field({ type: 'JSON', description: 'An object of lower-case names and text values; at most 32.' }),
    idempotencyKey: t.string({
      description: 'Makes retries safe: publishing again with the same key returns the first message, at any node.',
    }),
  }) satisfies EveryField<Draft>;

const readRules: FieldRules = { scope: operations.readMessage.scope };

builder.queryField('message', (t) =>
  t.field({
    type: MessageType,
    nullable: true,
    description: 'The message with this id. Null if no replica has it; with the error ERASED if only its hash is left.',
    args: { id: t.arg.id({ required: true }) },
    extensions: { ...readRules },
    resolve: (_root, { id }, { loaders }) => loaders.messages.load(parseInput(hashSchema, id, 'id')),
  }),
);

builder.queryField('inclusionProof', (t) =>
  t.field({
    type: InclusionProofType,
    nullable: true,
    description: 'Like `Message.inclusionProof`, also for an erased message.',
    args: { id: t.arg.id({ required: true }) },
    extensions: { ...readRules, ...proofRules },
    resolve: (_root, { id }, { loaders }) => loaders.proofs.load(parseInput(hashSchema, id, 'id')),
  }),
);
