import type { MessageInitShape } from '@bufbuild/protobuf';
import type { HandlerContext } from '@connectrpc/connect';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import type { MessagesResponse } from '@grapevine/shared/contracts/node-api.ts';
import { requireCursor, requireToken } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { messageCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { pageCursors } from '@grapevine/shared/contracts/positions/page-cursors.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { z } from 'zod';
import type { MessagesListRequest, MessagesListResponseSchema } from '../generated/grapevine/v1/messages_pb.ts';
import { given } from '../given.ts';
import { countThatFits } from '../rpc/response-size.ts';
import { callerOf } from '../rpc/rpc-call.ts';
import { messageView } from './message-fields.ts';

/**
 * `before` with this value starts at the newest message. Cursors have at least 40 characters, so no cursor equals this
 * value.
 */
const endOfTopic = 'end';

const querySchema = z.object({
  limit: z.int().min(1).max(limits.pageSize).default(limits.defaultPageSize),
  // Longer values would not fit into the URL of the request to a node.
  key: z.string().max(256),
});

export async function listMessages(
  cluster: ClusterClient,
  context: HandlerContext,
  request: MessagesListRequest,
): Promise<MessageInitShape<typeof MessagesListResponseSchema>> {
  const caller = callerOf(context, 'readPage');
  const topic = requireTopicName(request.topic);
  const { limit, key } = parseInput(querySchema, { limit: given(request.limit), key: request.key }, 'request');
  const after = given(request.after);
  const before = given(request.before);
  if (after !== undefined && before !== undefined) {
    throw new GrapevineError('INVALID_ARGUMENT', 'Expected after or before, found both.');
  }
  if (after !== undefined) requireCursor('after', after);
  if (before !== undefined && before !== endOfTopic) requireCursor('before', before);
  const direction = before === undefined ? 'forward' : 'backward';
  const found = await cluster.messages(caller, topic, {
    limit,
    after,
    before: before === endOfTopic ? undefined : before,
    direction,
    key: given(key),
    newestPerKey: request.newestPerKey,
    consistency: readToken(request.consistencyToken),
  });
  const page = (direction === 'forward' ? beginningOf : endOf)(found, context);
  const { start: startCursor = '', end: endCursor = '' } = pageCursors(page, direction);
  const { hasPrevious, hasNext } = page;
  const [hasMore, further] = direction === 'backward' ? [hasPrevious, startCursor] : [hasNext, endCursor];
  return {
    messages: page.items.map(messageView),
    next: hasMore ? further : '',
    resume: hasNext ? '' : endCursor,
    startCursor,
    endCursor,
    hasPrevious,
    hasNext,
    consistencyToken: page.token,
  };
}

/** Returns the first part of a page, if the whole does not fit into one response. */
function beginningOf(page: MessagesResponse, context: HandlerContext): MessagesResponse {
  const count = countThatFits(page.items, context);
  const last = page.items[count - 1];
  if (last === undefined || count === page.items.length) return page;
  const { stop: _stop, ...rest } = page;
  return { ...rest, items: page.items.slice(0, count), end: messageCursor(page, last, count - 1), hasNext: true };
}

/** Returns the last part of a page, if the whole does not fit into one response. */
function endOf(page: MessagesResponse, context: HandlerContext): MessagesResponse {
  const count = countThatFits(page.items.toReversed(), context);
  if (count === page.items.length) return page;
  const { stop: _stop, lateCursors = [], ...rest } = page;
  return {
    ...rest,
    items: page.items.slice(-count),
    lateCursors: lateCursors.slice(page.items.length - count),
    hasPrevious: true,
  };
}

/** Returns a client's consistency token; undefined if there is none. Throws `INVALID_CURSOR` for an invalid token. */
export function readToken(token: string, name = 'consistency_token'): string | undefined {
  if (token === '') return undefined;
  requireToken(name, token);
  return token;
}
