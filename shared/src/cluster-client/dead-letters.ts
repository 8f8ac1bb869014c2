import { limits } from '../contracts/limits.ts';
import type { DraftInput, Message } from '../contracts/message.ts';
import type { GroupReport, Job, ListPart, SettleRequestInput } from '../contracts/queue-api.ts';
import {
  deadLetterHeaders,
  deadLetterTopic,
  groupHeader,
  jobAuthorHeader,
  jobAuthorOf,
  jobKeyHeader,
  jobKeyOf,
  redriveKey,
} from '../contracts/queue-headers.ts';
import type { ErrorCode } from '../errors/catalogue.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { requireScope } from '../identity/identity.ts';
import { hlcHexMs } from '../log/hlc.ts';
import type { Caller } from './caller.ts';
import type { ClusterClient } from './cluster-client.ts';

/** A message that failed for good. */
export interface DeadLetter {
  /** Id of the copy in the dead-letter topic. */
  readonly id: string;
  /** The topic of the original. */
  readonly topic: string;
  /** Id of the original; null if it is not known. */
  readonly originalId: string | null;
  /** Why the last attempt failed. */
  readonly reason: string;
  readonly attempts: number;
  /** When it was given up, in milliseconds since 1970. */
  readonly failedMs: number;
  readonly key: string | null;
  readonly contentType: string;
  readonly body: string;
}

export interface DeadLetterList {
  readonly items: readonly DeadLetter[];
  /** Pass it as `after` to get the next page; null at the end. */
  readonly next: string | null;
}

/** What became of some dead letters. */
export interface Redrive {
  /** How many are back in their topics. */
  readonly redriven: number;
  /** Those that could not be published, such as messages that do not match the current schema. They stay. */
  readonly refused: readonly { readonly id: string; readonly code: ErrorCode; readonly detail: string }[];
  /** How many dead letters are left. */
  readonly remaining: number;
}

/** Longest time for which a refused letter lets later ones pass. An operator who has corrected the cause has to wait as long. */
const maxRefusedMs = 10_000;

type Cluster = Pick<ClusterClient, 'call' | 'messagesByIds' | 'publish'>;

/** Returns the dead letters of a group that were not repeated since, oldest first. */
export async function listDeadLetters(
  cluster: Cluster,
  caller: Caller,
  group: string,
  part: ListPart,
): Promise<DeadLetterList> {
  const { unsettled, next } = await cluster.call(caller, 'inspectGroup', { group: deadLetterTopic(group), ...part });
  const ids = unsettled.map(({ id }) => id);
  const messages = ids.length === 0 ? [] : await cluster.messagesByIds(caller, ids);
  // An erased one has nothing left to show or to repeat.
  const items = messages.flatMap((message) =>
    message === undefined || message instanceof Error ? [] : [deadLetterOf(group, message)],
  );
  return { items, next };
}

/**
 * Publishes the oldest dead letters of a group to their topics once more, for this group only, at most `limits.leasedJobs`. Repeat it until
 * none are left. After an interruption, the same caller publishes none of them twice. Throws `FORBIDDEN` if the caller may not publish or
 * work on the group and its dead letters, and `NO_GROUP` if it was removed.
 */
export async function redrive(cluster: Cluster, caller: Caller, group: string): Promise<Redrive> {
  requireScope(caller.identity, 'messages:write');
  const dead = deadLetterTopic(group);
  const { depth, maxAttempts } = await cluster.call(caller, 'inspectGroup', { group: dead, limit: 1 });
  if (depth === 0) return { redriven: 0, refused: [], remaining: 0 };
  const { topics } = await cluster.call(caller, 'inspectGroup', { group, limit: 1 });
  // Letters that are refused a few times would otherwise move to a dead-letter topic of their own.
  if (maxAttempts < limits.attempts)
    await cluster.call(caller, 'defineGroup', { group: dead, maxAttempts: limits.attempts });
  const { jobs } = await cluster.call(caller, 'lease', { group: dead, count: limits.leasedJobs });
  if (jobs.length === 0) return { redriven: 0, refused: [], remaining: depth };
  const refusals = await publishAll(cluster, caller, { group, topics }, jobs);
  const settlements = jobs.map(({ receipt, attempt }, i): SettleRequestInput['settlements'][number] => {
    const reason = refusals[i]?.message.slice(0, limits.failureReason);
    if (reason === undefined) return { outcome: 'done', receipt };
    return { outcome: 'retry', receipt, reason, delayMs: Math.min(attempt * 1_000, maxRefusedMs) };
  });
  await cluster.call(caller, 'settle', { group: dead, settlements });
  const refused = jobs.flatMap(({ message: { id } }, i) => {
    const refusal = refusals[i];
    return refusal === undefined ? [] : [{ id, code: refusal.code, detail: refusal.message }];
  });
  const redriven = jobs.length - refused.length;
  // More may have arrived meanwhile.
  const { depth: remaining } = await cluster.call(caller, 'inspectGroup', { group: dead, limit: 1 });
  return { redriven, refused, remaining };
}

/** Publishes the messages in their order. Returns for each why it was refused, or undefined. */
async function publishAll(
  cluster: Cluster,
  caller: Caller,
  { group, topics }: Pick<GroupReport, 'group' | 'topics'>,
  jobs: readonly Job[],
): Promise<readonly (GrapevineError | undefined)[]> {
  const publish = async (messages: readonly DraftInput[]): Promise<GrapevineError | undefined> => {
    const unread = messages.find(({ topic }) => !topics.includes(topic))?.topic;
    if (unread !== undefined) {
      return new GrapevineError('INVALID_ARGUMENT', `The group ${group} does not read the topic ${unread} any more.`);
    }
    try {
      await cluster.publish(caller, { messages }, deadLetterTopic(group));
      return undefined;
    } catch (error) {
      if (error instanceof GrapevineError) return error;
      throw error;
    }
  };
  const drafts = jobs.map(({ message }) => draftOf(group, message));
  // One request for all. If it is refused, one for each shows which messages are the reason.
  if ((await publish(drafts)) === undefined) return drafts.map(() => undefined);
  const refusals: (GrapevineError | undefined)[] = [];
  for (const draft of drafts) refusals.push(await publish([draft]));
  return refusals;
}

/** The original without what was added to it when it failed. */
function draftOf(group: string, letter: Message): DraftInput {
  const { id, origin: _origin, seq: _seq, hlc: _hlc, author, key, headers, ...content } = letter;
  const about: readonly string[] = Object.values(deadLetterHeaders);
  const own = Object.entries(headers).filter(([name]) => !about.includes(name));
  return {
    ...content,
    topic: headers[deadLetterHeaders.topic] ?? group,
    // Other groups that read the topic have processed the original.
    headers: {
      ...Object.fromEntries(own),
      [jobAuthorHeader]: jobAuthorOf({ author, headers }),
      [groupHeader]: group,
      ...(key === null ? {} : { [jobKeyHeader]: key }),
    },
    idempotencyKey: redriveKey(id),
  };
}

function deadLetterOf(group: string, { id, hlc, key, contentType, body, headers }: Message): DeadLetter {
  const names = deadLetterHeaders;
  return {
    id,
    topic: headers[names.topic] ?? group,
    originalId: headers[names.id] ?? null,
    reason: headers[names.reason] ?? '',
    attempts: Number(headers[names.attempts] ?? 0) || 0,
    failedMs: hlcHexMs(hlc),
    key: jobKeyOf({ key, headers }) ?? null,
    contentType,
    body,
  };
}
