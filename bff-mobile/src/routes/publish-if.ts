import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { conditionalDraftSchema, newestSchema } from '@grapevine/shared/contracts/messages/publish-if.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { decodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { conditionToken, requiredConsistency } from '../contract/consistency-header.ts';
import { publishErrors } from '../contract/errors.ts';
import { size } from '../contract/responses.ts';
import { endpoint } from '../endpoint.ts';
import {
  idempotencyKeyOf,
  idempotencyKeyParameter,
  publishedReply,
  publishedResponse,
  publishedSchema,
} from './publish.ts';
import { topicOf, topicParameter } from './topic-messages.ts';

const { idempotencyKey: idempotencyKeySchema } = conditionalDraftSchema.shape;

const bodySchema = conditionalDraftSchema.omit({ topic: true }).extend({
  // Serializers of Swift and Kotlin leave out a field that is null.
  newest: newestSchema
    .default(null)
    .describe("The id of the key's newest message, or null if the key has to be absent or ended."),
  idempotencyKey: idempotencyKeySchema
    .optional()
    .describe('Instead of the header `Idempotency-Key`, which cannot carry every text.'),
});

const resultSchema = publishedSchema.extend({
  version: size.describe('The header `grapevine-version` of the message.'),
});

export const publishIfEndpoints = [
  endpoint({
    method: 'post',
    path: '/topics/{topic}/state',
    id: 'publishIf',
    tag: 'messages',
    summary: 'Publish a message if its key has not changed',
    description:
      'Stores the message only if `newest` is still the newest message of its key. Otherwise the error `KEY_CHANGED` has the members `key` and `consistencyToken`, with which to read the key again. It needs an idempotency key, and also the scope `messages:read` for the topic. After a status of 500 or more, the message may be stored: retry with the same idempotency key to find out.',
    scope: operations.publishIf.scope,
    parameters: [topicParameter, idempotencyKeyParameter, conditionToken],
    body: {
      name: 'ConditionalDraft',
      of: bodySchema,
      example: { key: 'crate-7', body: '4 crates', newest: null, idempotencyKey: 'order-17' },
    },
    responses: [
      {
        ...publishedResponse,
        schema: { name: 'PublishedVersion', of: resultSchema },
        status: 201,
        description: 'A majority of the voters has the message on disk.',
      },
    ],
    errors: [
      ...publishErrors,
      'INVALID_TOPIC',
      'INVALID_CURSOR',
      'SCHEMA_MISMATCH',
      'KEY_CHANGED',
      'NOT_YET',
      'NO_QUORUM',
    ],
    async handle({ request, caller, body: { newest, ...content } }, { cluster }) {
      const consistency = requiredConsistency(request);
      const inHeader = idempotencyKeyOf(request);
      const { idempotencyKey: given = inHeader } = content;
      if (inHeader !== undefined && given !== inHeader) {
        throw new GrapevineError('INVALID_ARGUMENT', 'idempotencyKey: expected the same as in Idempotency-Key.');
      }
      const idempotencyKey = parseInput(idempotencyKeySchema, given, 'idempotency-key');
      const message = { ...content, topic: topicOf(request), idempotencyKey };
      const { result, version, token } = await cluster.publishIf(caller, { message, newest, consistency });
      const { headers, body } = publishedReply(
        request,
        result,
        joinTokens(token, consistency === undefined ? undefined : decodeToken(consistency)),
      );
      return { status: 201, headers, body: { ...body, version } };
    },
  }),
];
