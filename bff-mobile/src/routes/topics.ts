import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import type { Topic } from '@grapevine/shared/contracts/node-api.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import { z } from 'zod';
import { sharedPage } from '../cache-headers.ts';
import { requiredConsistency, tokenParameter } from '../contract/consistency-header.ts';
import { readErrors } from '../contract/errors.ts';
import { ifNoneMatch, namesQuerySchema } from '../contract/requests.ts';
import { next, size } from '../contract/responses.ts';
import { content, endpoint } from '../endpoint.ts';
import { nextLink } from '../reply.ts';

const topicSchema = z.object({
  name: z.string(),
  count: size,
  digest: hashSchema,
  /** Time of the newest message. */
  lastAt: z.iso.datetime(),
});
export const topicPageSchema = z.object({ items: z.array(topicSchema), next });

export const topicEndpoints = [
  endpoint({
    method: 'get',
    path: '/topics',
    id: 'listTopics',
    tag: 'topics',
    summary: 'List topics',
    description: 'Topics with messages, in byte order of their names. Pass `next` as `after` to get the next page.',
    scope: operations.listTopics.scope,
    parameters: [tokenParameter, ifNoneMatch],
    query: namesQuerySchema,
    responses: content(
      'A page of topics.',
      { name: 'TopicPage', of: topicPageSchema },
      'Link',
      'Grapevine-Consistency',
    ),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_YET'],
    async handle({ request, caller, query }, { cluster }) {
      const { items, next, token } = await cluster.call(caller, 'listTopics', {
        ...query,
        consistency: requiredConsistency(request),
      });
      const headers = { ...nextLink(request, 'after', next), [consistencyHeader]: token, ...sharedPage(request) };
      return { headers, body: { items: items.map(topicView), next } };
    },
  }),
];

function topicView({ name, count, digest, lastHlc }: Topic): z.output<typeof topicSchema> {
  return { name, count, digest, lastAt: new Date(hlcHexMs(lastHlc)).toISOString() };
}
