import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { hashSchema, tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { jsonParameter } from '@grapevine/shared/contracts/input/query-parameters.ts';
import { wholeNumber } from '@grapevine/shared/contracts/input/whole-number.ts';
import { messageFilterSchema } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { parseSelection, selectionLimits, syncQueryOf } from '@grapevine/shared/contracts/messages/selection.ts';
import { topicPatternSchema } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { requireToken } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { failIfExpiredText, historyExpired } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { z } from 'zod';
import { withoutNullFields } from '../contract/absent-fields.ts';
import { clientTokenSchema, requiredConsistency, tokenParameter } from '../contract/consistency-header.ts';
import { readErrors } from '../contract/errors.ts';
import { messageSchema, messageView } from '../contract/message.ts';
import { flagSchema, ifNoneMatch, limitSchema } from '../contract/requests.ts';
import { content, endpoint } from '../endpoint.ts';
import { pollDelta } from '../long-poll.ts';

/**
 * Longest `wait` of a sync in seconds. Proxies, including the gateway, abort requests without a response after 30 s.
 */
const maxWaitSeconds = 25;

const syncQuerySchema = z.strictObject({
  since: clientTokenSchema
    .optional()
    .describe('The `token` of the last sync, of an overview or of a page. Default: start with the oldest messages.'),
  topics: z
    .string('expected the parameter once, with names that are separated by commas')
    .max(selectionLimits.topicsLength)
    .transform((list) => list.split(','))
    .pipe(z.array(topicPatternSchema))
    .optional()
    .describe(
      'Topic names, or prefixes followed by `*`, separated by commas. Default: all topics. Only those that the caller may read have messages.',
    ),
  filter: jsonParameter
    .optional()
    .describe(
      'Only messages that have all of these values, as JSON: `{"key":"…","author":"…","headers":{"name":"…"}}`. The token also covers the others. It does not apply to erasures. The key of an end user has its stored form here, such as `~ada~status`.',
    ),
  newestPerKey: flagSchema
    .optional()
    .describe(
      'Whether to return only messages that are the newest of their `key`, to follow the state of a topic: start with the `token` of the first page of its state. An empty body deletes the key.',
    ),
  failIfExpired: flagSchema
    .optional()
    .describe(`${failIfExpiredText} After a start without \`since\`, send it only once \`more\` has been false.`),
  limit: limitSchema,
  erasures: flagSchema
    .default(false)
    .describe(
      'With `true`, the response also lists messages that were erased, so that clients can remove their copies.',
    ),
  wait: wholeNumber(0, maxWaitSeconds).default(0).describe('Seconds to wait for new messages if there are none yet.'),
});

export const syncSchema = z.object({
  items: z.array(messageSchema),
  erased: z.array(hashSchema).optional().describe('Ids of erased messages; present with `erasures=true`.'),
  token: tokenSchema,
  more: z.boolean(),
});

export const syncEndpoints = [
  endpoint({
    method: 'get',
    path: '/sync',
    id: 'sync',
    tag: 'offline',
    summary: 'Fetch new messages',
    description:
      'Messages that the client has not received yet, from any node. Send the last `token` as `since`; without it, the response starts with the oldest messages. If `more` is true, send the next request immediately. With `wait`, the response is delayed until there are new messages, at most for this many seconds. A token also covers the topics that the caller could not read or did not ask for, so read the pages of a topic that it has newly joined.',
    scope: operations.sync.scope,
    parameters: [tokenParameter, ifNoneMatch],
    query: syncQuerySchema,
    responses: content(
      'New messages, and the token for the next request.',
      { name: 'Delta', of: syncSchema },
      'Grapevine-Consistency',
    ),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_YET', 'HISTORY_EXPIRED'],
    async handle({ request, caller, query: given }, ports) {
      const { wait, since, newestPerKey = false, failIfExpired, topics = ['*'], filter, ...query } = given;
      if (since !== undefined) requireToken('since', since);
      // A first read has no `since`, and the client has no cached messages that could be outdated.
      const isChecked = failIfExpired === true && since !== undefined;
      const selection = parseSelection(topics, withoutNullFields(messageFilterSchema, filter));
      const required = requiredConsistency(request);
      const read = async (from: string | undefined, consistency: string | undefined) => {
        const response = await ports.cluster.call(caller, 'sync', {
          ...query,
          ...syncQueryOf(selection),
          newestPerKey,
          since: from,
          consistency,
        });
        if (isChecked && response.expired !== undefined) throw historyExpired();
        return response;
      };
      const poll = {
        ...selection,
        ...query,
        since,
        required,
        newestPerKey,
        failIfExpired: isChecked,
        waitMs: wait * 1_000,
      };
      const delta = wait === 0 ? read(since, required) : pollDelta(ports.cluster.feeds, caller, poll, read);
      const { items, erased, token, more } = await delta;
      const body = { items: items.map(messageView), erased: erased?.map(({ id }) => id), token, more };
      return { headers: { [consistencyHeader]: token }, body };
    },
  }),
];
