import { isDeadLetterTopic } from '@grapevine/shared/contracts/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { mayPost } from '@grapevine/shared/identity/publish-rules.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { JobFilter } from '../../queues/driver/queue-service.ts';

/** Throws `FORBIDDEN` unless the caller has the scope for the group, and may read all of its topics. */
export function requireGroupAccess(identity: Identity, group: string, topics: readonly string[]): void {
  if (!mayWorkOn(identity, group)) {
    throw new GrapevineError(
      'FORBIDDEN',
      `This caller may not work on the group ${group}: it needs queues:work:${group}.`,
    );
  }
  if (mayReadAll(identity, topics)) return;
  throw new GrapevineError('FORBIDDEN', `This caller may not read all topics of the group ${group}.`);
}

export function hasGroupAccess(identity: Identity, group: string, topics: readonly string[]): boolean {
  return mayWorkOn(identity, group) && mayReadAll(identity, topics);
}

/** A job is visible to those who may work on its group, and to its author while that may publish to its topic. An erased job has no author any more. */
export function jobAccess(identity: Identity, group: string): JobFilter {
  const mayAdd = (topic: string): boolean =>
    mayPost(identity, topic) || topicAccess(identity, 'messages:write').allows(topic);
  return (topics, job) =>
    hasGroupAccess(identity, group, topics) ||
    (job === undefined ? topics.some(mayAdd) : job.author === identity.subject && mayAdd(job.topic));
}

/**
 * Like `jobAccess`, but throws `FORBIDDEN` for an author unless the group has the name of the job's topic. Other groups, such as those of webhooks
 * or of a moderation, must get a message whether its author likes it or not.
 */
export function cancelAccess(identity: Identity, group: string): JobFilter {
  const isVisible = jobAccess(identity, group);
  return (topics, job) => {
    if (job === undefined || !isVisible(topics, job)) return false;
    if (job.topic !== group || isDeadLetterTopic(group)) requireGroupAccess(identity, group, topics);
    return true;
  };
}

function mayWorkOn(identity: Identity, group: string): boolean {
  return topicAccess(identity, 'queues:work').allows(group);
}

function mayReadAll(identity: Identity, topics: readonly string[]): boolean {
  const reads = topicAccess(identity, 'messages:read');
  return topics.every((topic) => reads.allows(topic));
}
