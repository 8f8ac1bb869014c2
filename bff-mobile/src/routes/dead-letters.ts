import { type DeadLetter, listDeadLetters, redrive } from '@grapevine/shared/cluster-client/dead-letters.ts';
import { hashSchema } from '@grapevine/shared/contracts/identifiers.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { z } from 'zod';
import { readErrors } from '../contract/errors.ts';
import { ifNoneMatch } from '../contract/requests.ts';
import { next, size } from '../contract/responses.ts';
import { content, endpoint } from '../endpoint.ts';
import { nextLink } from '../reply.ts';
import { groupOf, groupParameter, queueErrors, queueQuerySchema } from './queues.ts';

const deadLetterSchema = z.object({
  id: hashSchema.describe('Id of the copy in the topic `GROUP.dead`.'),
  originalId: hashSchema.optional().describe('Id of the message that failed.'),
  topic: z.string().describe('The topic of the message that failed.'),
  reason: z.string().describe('Why the last attempt failed.'),
  attempts: size,
  failedAt: z.iso.datetime(),
  key: z.string().optional(),
  contentType: z.string(),
  body: z.string(),
});
const deadLetterPageSchema = z.object({ items: z.array(deadLetterSchema), next });

const redriveSchema = z.object({
  redriven: size.describe('Number of dead letters that are back in their topics.'),
  refused: z
    .array(z.object({ id: hashSchema, code: z.string(), detail: z.string() }))
    .describe('Those that could not be published. They stay where they are.'),
  remaining: size.describe('Number of dead letters that are left.'),
});

export const deadLetterEndpoints = [
  endpoint({
    method: 'get',
    path: '/queues/{group}/dead-letters',
    id: 'listDeadLetters',
    tag: 'queues',
    summary: 'List dead letters',
    description:
      'Messages that failed for good and were not repeated since, oldest first. They are in the topic with the name of the group, followed by `.dead`, which needs the same permissions as the group.',
    scope: operations.inspectGroup.scope,
    parameters: [groupParameter, ifNoneMatch],
    query: queueQuerySchema,
    responses: content('A page of dead letters.', { name: 'DeadLetterPage', of: deadLetterPageSchema }, 'Link'),
    errors: [...queueErrors, ...readErrors, 'INVALID_TOPIC', 'INVALID_CURSOR'],
    async handle({ request, caller, query }, { cluster }) {
      const { items, next } = await listDeadLetters(cluster, caller, groupOf(request), query);
      return { headers: nextLink(request, 'after', next), body: { items: items.map(letterView), next } };
    },
  }),
  endpoint({
    method: 'post',
    path: '/queues/{group}/redrive',
    id: 'redriveDeadLetters',
    tag: 'queues',
    summary: 'Repeat dead letters',
    description:
      'Publishes the oldest dead letters to their topics once more, up to 100; repeat it while `redriven` is not 0. Other groups that read these topics skip them. Also requires `messages:write`.',
    scope: operations.lease.scope,
    parameters: [groupParameter],
    responses: [
      {
        status: 200,
        description: 'What became of the dead letters.',
        schema: { name: 'Redrive', of: redriveSchema },
        headers: [],
      },
    ],
    errors: [...queueErrors, 'INVALID_TOPIC'],
    async handle({ request, caller }, { cluster }) {
      const { redriven, refused, remaining } = await redrive(cluster, caller, groupOf(request));
      return { body: { redriven, refused: [...refused], remaining } };
    },
  }),
];

function letterView({ failedMs, originalId, key, ...letter }: DeadLetter): z.output<typeof deadLetterSchema> {
  const failedAt = new Date(failedMs).toISOString();
  return { ...letter, failedAt, originalId: originalId ?? undefined, key: key ?? undefined };
}
