import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { ofOne } from '@grapevine/bff-core/cluster-client/of-one.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { type Draft, draftSchema, type Message } from '@grapevine/shared/contracts/messages/message.ts';
import {
  fewDrafts,
  type PublishResponse,
  type PublishResult,
  publishRequestSchema,
} from '@grapevine/shared/contracts/messages/publish.ts';
import {
  conditionalDraftSchema,
  newestSchema,
  versionHeader,
} from '@grapevine/shared/contracts/messages/publish-if.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { decodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { draftAs, usableTopics } from '@grapevine/shared/identity/publish-rules.ts';
import { readerOf } from '@grapevine/shared/identity/reader-of.ts';
import { z } from 'zod';
import type { GraphContext } from '../../context/graph-context.ts';
import { createLoaders, type Loaders } from '../../context/loaders.ts';
import { builder } from '../builder.ts';
import { readToken } from '../page-arguments.ts';
import { draftFields, MessageType } from './message.ts';

const PublishInputType = builder.inputType('PublishInput', {
  fields: (t) => ({
    ...draftFields(t),
    acks: t.int({
      description: 'Number of nodes that must have the message on disk before the response is sent. Default: 1.',
    }),
    timeoutMs: t.int({ description: 'Longest time to wait for these nodes, in milliseconds. Default: 5000.' }),
    requireAcks: t.boolean({
      description:
        'Whether it is an error (`TOO_FEW_COPIES`) if fewer than `acks` nodes have the message in time. Needs an idempotency key. Default: false.',
    }),
  }),
});
type PublishInput = typeof PublishInputType.$inferInput;

interface PublishPayload {
  readonly message: Message;
  readonly heldBy: number;
  readonly idMayChange: boolean;
  readonly consistencyToken: string;
}

const PublishPayloadType = builder.objectRef<PublishPayload>('PublishPayload').implement({
  fields: (t) => ({
    message: t.expose('message', { type: MessageType }),
    heldBy: t.exposeInt('heldBy', {
      description: 'Number of nodes that have the message on disk; fewer than `acks` if `timeoutMs` has passed.',
    }),
    idMayChange: t.exposeBoolean('idMayChange', {
      description:
        'Whether another message, published with the same idempotency key at the same time, may still replace this one. False without a key, and if `acks` is a majority of the nodes while all nodes are available.',
    }),
    consistencyToken: t.exposeString('consistencyToken', {
      description:
        'Pass it to a read to include this message and everything that the Grapevine-Consistency header of this request covers.',
    }),
  }),
});

const rules: FieldRules = { scope: operations.publish.scope };
const batchRules: FieldRules = { ...rules, items: limits.publishBatch };

builder.mutationFields((t) => ({
  publish: t.field({
    type: PublishPayloadType,
    args: { input: t.arg({ type: PublishInputType, required: true }) },
    extensions: { ...rules },
    resolve: async (_root, { input }, context) => {
      const [payload] = await ofOne(publish([readInput(input)], context));
      if (payload === undefined) throw new GrapevineError('INTERNAL', 'The response lacks the message.');
      return payload;
    },
  }),
  publishIf: t.field({
    type: PublishPayloadType,
    description:
      'Stores the message only if `newest` is still the newest message of its key. Otherwise the error `KEY_CHANGED` has the extensions `key` and `consistencyToken`, with which to read the key again. It needs `key`, `idempotencyKey`, and also the scope `messages:read` for the topic. It takes no `acks`: a majority of the voters always has the message.',
    args: {
      input: t.arg({ type: PublishInputType, required: true }),
      newest: t.arg.id({ description: 'The id of a message, or null if the key has to be absent or ended.' }),
      consistencyToken: t.arg.string({ description: 'The condition sees everything that the token covers.' }),
    },
    extensions: { scope: operations.publishIf.scope } satisfies FieldRules,
    resolve: (_root, { input, newest, consistencyToken }, context) =>
      publishIf(input, newest ?? null, readToken(consistencyToken) ?? context.consistency, context),
  }),
  publishBatch: t.field({
    type: [PublishPayloadType],
    description: `One node accepts all messages, in order, or none; at most ${limits.publishBatch}. Other nodes may receive them in parts. The largest \`acks\` and \`timeoutMs\` among them apply to all, and so does \`requireAcks\`.`,
    args: { input: t.arg({ type: [PublishInputType], required: true }) },
    extensions: { ...batchRules },
    resolve: (_root, { input }, context) => publish(readBatch(input), context),
  }),
}));

async function publish(inputs: readonly Input[], context: GraphContext): Promise<PublishPayload[]> {
  const messages = inputs.map(({ acks: _acks, timeoutMs: _timeoutMs, requireAcks: _requireAcks, ...draft }) => draft);
  const outcome = await context.cluster.publish(context.caller, {
    messages,
    acks: largest(inputs.map(({ acks }) => acks)),
    timeoutMs: largest(inputs.map(({ timeoutMs }) => timeoutMs)),
    requireAcks: inputs.some(({ requireAcks }) => requireAcks),
  });
  return payloadsOf(outcome, messages, context);
}

async function publishIf(
  input: PublishInput,
  newest: string | null,
  consistency: string | undefined,
  context: GraphContext,
): Promise<PublishPayload> {
  requireTopicName(input.topic);
  const message = parseInput(conditionalDraftSchema, withoutNulls(input), 'input');
  const request = { message, newest: parseInput(newestSchema, newest, 'newest'), consistency };
  const { result, version, token } = await context.cluster.publishIf(context.caller, request);
  const [payload] = await payloadsOf({ results: [result], token }, [message], context);
  if (payload === undefined) throw new GrapevineError('INTERNAL', 'The response lacks the message.');
  if (result.duplicate) return payload;
  const headers = { ...payload.message.headers, [versionHeader]: String(version) };
  return { ...payload, message: { ...payload.message, headers } };
}

async function payloadsOf(
  { results, token: written }: PublishResponse,
  messages: readonly Draft[],
  context: GraphContext,
): Promise<PublishPayload[]> {
  if (results.length !== messages.length) throw new GrapevineError('INTERNAL', 'The response lacks messages.');
  const { consistency } = context;
  const token = joinTokens(written, consistency === undefined ? undefined : decodeToken(consistency));
  context.reportToken(token);
  // The first message with a key may have just arrived from another node. With the token, only a node that has that
  // message responds.
  const isRepeated = results.some(({ duplicate }) => duplicate);
  const earlier = isRepeated ? createLoaders(context.cluster, asReader(context.caller), written).messages : undefined;
  const payloads = results.map(async (result, i): Promise<PublishPayload> => {
    const message = await messageOf(result, messages[i], context.caller.identity, earlier);
    const { heldBy, idMayChange } = result;
    return { message, heldBy, idMayChange, consistencyToken: token };
  });
  return Promise.all(payloads);
}

/** One message to publish, and the options that apply to the whole batch. */
const inputSchema = draftSchema.extend({
  acks: publishRequestSchema.shape.acks.unwrap().optional(),
  timeoutMs: publishRequestSchema.shape.timeoutMs.unwrap().optional(),
  requireAcks: z.boolean().optional(),
});
type Input = z.output<typeof inputSchema>;
const batchSchema = fewDrafts.pipe(z.array(inputSchema));

function readInput(input: PublishInput): Input {
  requireTopicName(input.topic);
  return parseInput(inputSchema, withoutNulls(input), 'input');
}

function readBatch(inputs: readonly PublishInput[]): readonly Input[] {
  for (const { topic } of inputs) requireTopicName(topic);
  return parseInput(batchSchema, inputs.map(withoutNulls), 'input');
}

/**
 * Returns the stored message. For a repeated idempotency key, this is the first message with the key, which must be
 * fetched.
 */
async function messageOf(
  result: PublishResult,
  draft: Draft | undefined,
  identity: Identity,
  earlier: Loaders['messages'] | undefined,
): Promise<Message> {
  if (draft === undefined || result.duplicate) {
    const first = await earlier?.load(result.id);
    if (first !== undefined) return first;
    throw new GrapevineError('NOT_YET', 'The first message with this idempotency key is not readable yet.');
  }
  const { id, origin, seq, hlc, contentType = draft.contentType } = result;
  const { idempotencyKey: _idempotencyKey, ...sent } = draft;
  const content = draftAs(identity, sent, 0);
  return { ...content, contentType, key: content.key ?? null, id, origin, seq, hlc, author: identity.subject };
}

/** Authors get their own earlier messages also with a credential that only allows writing. */
function asReader(caller: Caller): Caller {
  return { ...caller, identity: readerOf(caller.identity, usableTopics(caller.identity)) };
}

/** Removes nulls, which GraphQL sends for absent values. */
function withoutNulls(draft: Readonly<Record<string, unknown>>): unknown {
  return Object.fromEntries(Object.entries(draft).filter(([, value]) => value !== null));
}

function largest(values: readonly (number | undefined)[]): number | undefined {
  const given = values.filter((value) => value !== undefined);
  return given.length === 0 ? undefined : Math.max(...given);
}
