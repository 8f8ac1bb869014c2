import { isDeadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { mayPost } from '@grapevine/shared/identity/publish-rules.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { JobFilter } from '../../queues/driver/access-filters.ts';

/** Throws `FORBIDDEN` unless the caller has the scope for the group, and may read all of its topics. */
export function requireGroupAccess(identity: Identity, group: string, topics: readonly string[]): void {
  if (!mayWorkOn(identity, group)) {
    throw new GrapevineError(
      'FORBIDDEN',
      `This caller may not work on the group ${group}: it needs queues:work:${group}.`,
    );
  }
  requireTopics(identity, group, topics);
}

/** Like `requireGroupAccess`, for requests that change nothing. */
export function requireInspection(identity: Identity, group: string, topics: readonly string[]): void {
  if (identity.scopes.includes('cluster:inspect')) requireTopics(identity, group, topics);
  else requireGroupAccess(identity, group, topics);
}

function requireTopics(identity: Identity, group: string, topics: readonly string[]): void {
  if (mayReadAll(identity, topics)) return;
  // The error must not reveal the group's topics. It names the missing scope only if the sole forbidden topic has the
  // name of the group, which the caller knows already.
  const isOnlyOwnForbidden = mayReadAll(
    identity,
    topics.filter((topic) => topic !== group),
  );
  const needed = isOnlyOwnForbidden ? `messages:read:${group}` : 'messages:read:TOPIC for each';
  throw new GrapevineError(
    'FORBIDDEN',
    `This caller may not read all topics of the group ${group}: it needs ${needed}.`,
  );
}

export function mayInspect(identity: Identity, group: string, topics: readonly string[]): boolean {
  return (mayWorkOn(identity, group) || identity.scopes.includes('cluster:inspect')) && mayReadAll(identity, topics);
}

/** Whether the caller may give a group a `maxDepth` that makes the nodes refuse messages of this topic. */
export function mayLimitDepth(identity: Identity, topic: string): boolean {
  return topicAccess(identity, 'messages:write').allows(topic) || mayWorkOn(identity, topic);
}

/**
 * A job is visible to its author, and to callers who may inspect its group and read its topic. A message whose topic is
 * unknown may have been in any topic, so it is visible only to callers who may read all topics.
 */
export function jobAccess(identity: Identity, group: string): JobFilter {
  const reads = topicAccess(identity, 'messages:read');
  return (rules, job) => {
    const mayRead = job.topic === undefined ? reads.isUnlimited : reads.allows(job.topic);
    return (mayRead && mayInspect(identity, group, rules.topics)) || isOwnJob(identity, group, rules, job);
  };
}

/**
 * Callers who may work on a group can cancel its jobs. An author can cancel its own jobs in the group that is named
 * after their topic. An end user can do so only if that group keeps results; otherwise this throws `FORBIDDEN`. Authors
 * cannot cancel in other groups, such as the groups of webhooks or moderators, which must get every message.
 */
export function cancelAccess(identity: Identity, group: string): JobFilter {
  const isVisible = jobAccess(identity, group);
  return (rules, job) => {
    if (job.topic === undefined || job.author === undefined || !isVisible(rules, job)) return false;
    const { topics, keepsResults = false } = rules;
    const isAuthorsChoice = isOwnJob(identity, group, rules, job) && job.topic === group && !isDeadLetterTopic(group);
    if (!isAuthorsChoice) requireGroupAccess(identity, group, topics);
    const mayWrite = topicAccess(identity, 'messages:write').allows(job.topic);
    if (keepsResults || mayWrite || (mayWorkOn(identity, group) && mayReadAll(identity, topics))) return true;
    throw new GrapevineError(
      'FORBIDDEN',
      `End users may not cancel jobs of the group ${group}. An operator allows it with: grapevine queue define ${group} --keep-results`,
    );
  };
}

/**
 * A job belongs to its author as long as the author may publish to the job's topic. An erased job has no author any
 * more, so it belongs to every caller who may publish to its topic, if the group reads that topic. If a group is not
 * named after the topic, such as a group for moderation or webhooks, end users see its results and errors only if an
 * operator makes the group keep results.
 */
function isOwnJob(identity: Identity, group: string, ...[rules, job]: Parameters<JobFilter>): boolean {
  const { topic, author } = job;
  if (topic === undefined || (author === undefined ? !rules.topics.includes(topic) : author !== identity.subject)) {
    return false;
  }
  return (
    topicAccess(identity, 'messages:write').allows(topic) ||
    (mayPost(identity, topic) && (topic === group || rules.keepsResults === true))
  );
}

function mayWorkOn(identity: Identity, group: string): boolean {
  return topicAccess(identity, 'queues:work').allows(group);
}

function mayReadAll(identity: Identity, topics: readonly string[]): boolean {
  const reads = topicAccess(identity, 'messages:read');
  return topics.every((topic) => reads.allows(topic));
}
