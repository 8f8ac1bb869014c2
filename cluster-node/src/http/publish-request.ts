import { type PublishRequest, publishRequestSchema } from '@grapevine/shared/contracts/publish.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { type Identity, requireScope } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import { traced } from '@grapevine/shared/tracing/current-span.ts';
import type { NodeService, PublishOutcome } from '../node-service.ts';

/**
 * Publishes the request in a parsed body for the caller with this identity, and returns the response. Throws `FORBIDDEN` if the caller may not
 * write to all of the topics, `INVALID_TOPIC` if only topic names are invalid, and `INVALID_ARGUMENT` for anything else that is invalid.
 */
export async function publishFor(
  identity: Identity,
  body: unknown,
  service: Pick<NodeService, 'publish'>,
): Promise<{ readonly status: 201 | 202; readonly body: Omit<PublishOutcome, 'acknowledged'> }> {
  requireScope(identity, 'messages:write');
  const request = decodePublish(body);
  requireTopics(identity, request);
  // The span covers the time in the queue, the flush and the wait for other nodes.
  const { acknowledged, results, token } = await traced(
    'publish',
    'internal',
    { 'grapevine.messages': request.messages.length },
    () => service.publish(identity.subject, request),
  );
  return { status: acknowledged ? 201 : 202, body: { results, token } };
}

function decodePublish(body: unknown): PublishRequest {
  return parseInput(publishRequestSchema, body, 'request', (issues) => {
    const onlyTopics = issues.every(({ path }) => path.length === 3 && path[2] === 'topic');
    return onlyTopics ? 'INVALID_TOPIC' : 'INVALID_ARGUMENT';
  });
}

/** Throws `FORBIDDEN` with the index of the first message whose topic the caller may not write. */
function requireTopics(identity: Identity, { messages }: PublishRequest): void {
  const writable = topicAccess(identity, 'messages:write');
  const message = messages.findIndex(({ topic }) => !writable.allows(topic) || isInternalTopic(topic));
  if (message === -1) return;
  const detail = `This requires the scope messages:write for the topic ${messages[message]?.topic}.`;
  throw new GrapevineError('FORBIDDEN', detail, { extensions: { message } });
}
