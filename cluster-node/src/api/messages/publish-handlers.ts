import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { defaultWaitMs } from '@grapevine/shared/contracts/input/query-parameters.ts';
import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import type { PublishRequest, PublishResponse } from '@grapevine/shared/contracts/messages/publish.ts';
import type { PublishInBatch } from '@grapevine/shared/contracts/messages/publish-batch.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { deliveryProblem, repetitionOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Identity, requireScope } from '@grapevine/shared/identity/identity.ts';
import { draftAs, isSharedKey, usableTopics } from '@grapevine/shared/identity/publish-rules.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { traced } from '@grapevine/shared/telemetry/tracing/current-span.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { withoutForbiddenAuthor } from '../../publishing/job-author.ts';
import { mapMessages } from '../../publishing/map-messages.ts';
import type { NewQueues } from '../../queues/driver/backlog/new-queues.ts';
import type { ConditionalPublisher } from '../../queues/driver/requests/conditional-publisher.ts';
import { keyOfTopic } from '../../views/state-records.ts';
import type { Views } from '../../views/views.ts';
import { awaitConsistency } from '../consistency.ts';
import { decodeBody, type Handlers } from '../dispatcher.ts';
import { reportWaiting } from '../report-waiting.ts';
import { type BatchRoute, type RequestBatchOptions, respondToEach } from '../request-batch.ts';
import { ImportPacer } from './import-pacer.ts';

const { path, scope } = operations.publish;

export interface PublishParts {
  readonly service: ClusterNode;
  /** Records topics that get jobs but have no group yet. Absent if no voters are configured. */
  readonly newQueues?: Pick<NewQueues, 'note'> | undefined;
}

export function publishHandlers(
  parts: PublishParts,
  batches: RequestBatchOptions,
): Handlers<'publish' | 'publishBatch'> {
  const imports = new ImportPacer(parts.service, batches.clock);
  /**
   * Each publish of a batch has its own outcome, but the publishes reach the writer together, and share its segments.
   * They also get their responses together. So imports pause only in a batch of one principal, which is its `sender`.
   */
  const inBatchOf = (sender: Identity): BatchRoute<PublishInBatch, PublishRequest> => ({
    path,
    decode(identity, { request }) {
      requireScope(identity, ...scope);
      return decodeBody(operations.publish, request);
    },
    async serve(identity, [request]) {
      return [await publish(parts, identity, request, identity.subject === sender.subject ? imports : undefined)];
    },
  });
  return {
    async publish(request, { identity, response }) {
      const { status, body } = await publish(parts, identity, request, imports);
      response.statusCode = status;
      return body;
    },
    async publishBatch({ publishes }, { identity }) {
      return { responses: await respondToEach(batches, inBatchOf(identity), publishes) };
    },
  };
}

export function publishIfHandler(
  service: ClusterNode,
  conditional: Pick<ConditionalPublisher, 'publish'>,
): Handlers<'publishIf'> {
  return {
    async publishIf({ message: sent, newest }, { identity, request, response, clock, requireCaller }) {
      // Both success and refusal reveal what the topic's newest message is, so the caller needs permission to read.
      if (!topicAccess(identity, 'messages:read').allows(sent.topic)) {
        throw new GrapevineError('FORBIDDEN', `This requires the scope messages:read for the topic ${sent.topic}.`);
      }
      const { messages } = publicationAs(identity, [sent]);
      const [{ key = sent.key, idempotencyKey = sent.idempotencyKey, ...content } = sent] = messages;
      const message = { ...content, key, idempotencyKey };
      const consistency = request.headers[consistencyHeader]?.toString();
      if (consistency !== undefined) {
        using _report = reportWaiting(response, clock);
        await awaitConsistency(service, { consistency, waitMs: defaultWaitMs });
      }
      const requireAllowed = (): void => {
        requireNoCronKey(service.views, identity, messages);
        service.schemas.requireBudget(identity);
      };
      return await conditional.publish(identity.subject, { message, newest, requireAllowed, requireCaller });
    },
  };
}

async function publish(
  { service, newQueues }: PublishParts,
  identity: Identity,
  request: PublishRequest,
  imports: ImportPacer | undefined,
): Promise<{ readonly status: 201 | 202; readonly body: PublishResponse }> {
  const { messages, mayRepeat } = publicationAs(identity, request.messages);
  requireNoCronKey(service.views, identity, messages);
  service.schemas.requireBudget(identity);
  // The span covers the time in the queue, the flush and the wait for other nodes.
  const { acknowledged, results, token } = await traced(
    'publish',
    'internal',
    { 'grapevine.messages': messages.length },
    () => service.publish(identity.subject, { ...request, messages, mayRepeat }),
  );
  await newQueues?.note(identity, messages);
  const pause = imports?.pace(identity.subject, request, results);
  if (pause !== undefined) await pause;
  return { status: acknowledged ? 201 : 202, body: { results: [...results], token } };
}

/**
 * Applies the caller's permissions, and checks the headers of jobs. Returns the messages as they will be stored for
 * this caller.
 */
function publicationAs(identity: Identity, drafts: readonly Draft[]) {
  const messages = mapMessages(drafts, (draft, index) => {
    const allowed = draftAs(identity, draft, index);
    // Parsing a cron expression can take milliseconds, so this check comes after the caller's permissions are checked.
    const problem = deliveryProblem(draft.headers);
    if (problem === undefined) return withoutForbiddenAuthor(identity, allowed);
    throw new GrapevineError('INVALID_ARGUMENT', `headers: ${problem}.`, { extensions: { message: index } });
  });
  return { messages, mayRepeat: (topic: string): boolean => usableTopics(identity).allows(topic) };
}

/**
 * Throws `FORBIDDEN` if an end user publishes with the shared key of a cron job. The message would end that job, and
 * only services may schedule jobs. A node can protect only the cron jobs that have reached it.
 */
function requireNoCronKey(views: Pick<Views, 'earlierOfKey'>, identity: Identity, drafts: readonly Draft[]): void {
  mapMessages(drafts, ({ topic, key }, index) => {
    if (key === undefined || !isSharedKey(identity, topic, key)) return;
    const [newest] = views.earlierOfKey(keyOfTopic(topic, key));
    if (newest === undefined || repetitionOf(newest.entry.headers) === undefined) return;
    const detail = `The key ${JSON.stringify(key)} belongs to a cron job. Replacing it requires the scope messages:write.`;
    throw new GrapevineError('FORBIDDEN', detail, { extensions: { message: index } });
  });
}
