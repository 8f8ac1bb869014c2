import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { DraftInput, Message } from '@grapevine/shared/contracts/messages/message.ts';
import type { DeadLetterLease } from '@grapevine/shared/contracts/queues/job-control-api.ts';
import type { GroupReport, Job, ListPart, SettleRequestInput } from '@grapevine/shared/contracts/queues/queue-api.ts';
import {
  deadAttemptsIn,
  deadLetterHeaders,
  deadLetterTopic,
  deadOriginHeader,
  jobKeyOf,
  redriveKey,
  redrivenCopy,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requireScope } from '@grapevine/shared/identity/identity.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import type { Caller } from '../caller.ts';
import type { ClusterClient } from '../cluster-client.ts';

/** A message that failed for good. After you add a field, `npm run check` names each BFF that does not have it. */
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
  /** When the message became a dead letter, in milliseconds since 1970. */
  readonly failedMs: number;
  readonly key: string | null;
  readonly contentType: string;
  readonly body: string;
}

/** The fields that every public API returns under these names. The APIs show `failedMs` as a time. */
export type PublicDeadLetter = Omit<DeadLetter, 'failedMs'>;

export interface DeadLetterList {
  readonly items: readonly DeadLetter[];
  /** Pass it as `after` to get the next page; null at the end. */
  readonly next: string | null;
}

/** The outcome of a redrive. */
export interface Redrive {
  /** How many dead letters are back in their topics. */
  readonly redriven: number;
  /**
   * The dead letters that could not be published, such as messages that do not match the current schema. They stay on
   * the list.
   */
  readonly refused: readonly { readonly id: string; readonly code: ErrorCode; readonly detail: string }[];
  /** How many dead letters are left. */
  readonly remaining: number;
}

/** The outcome for dead letters that were named by their ids. Letters that had left the list before are not counted. */
export interface Clearance {
  /** How many dead letters were redriven or discarded. */
  readonly count: number;
  /** The dead letters that stay, because they are in use or could not be published. */
  readonly refused: Redrive['refused'];
}

/** Dead letters that are leased at the same time, each by a separate request. */
const parallelLeases = 20;

/**
 * Longest delay of a dead letter whose redrive was refused, in milliseconds. The delay lets later letters be redriven
 * first. The delay is short, because an operator who has corrected the cause has to wait for the delay too.
 */
const maxRefusedMs = 10_000;

type Cluster = Pick<ClusterClient, 'call' | 'messagesByIds' | 'publish'>;
/** For each dead letter of a list, why it could not be published; undefined if it was published. */
type Refusals = readonly (GrapevineError | undefined)[];
type Settlement = SettleRequestInput['settlements'][number];
type Reader = Pick<GroupReport, 'group' | 'topics'>;

/** Returns the dead letters of a group that were not redriven or discarded, oldest first. */
export async function listDeadLetters(
  cluster: Cluster,
  caller: Caller,
  group: string,
  part: ListPart,
): Promise<DeadLetterList> {
  const { unsettled, next } = await cluster.call(caller, 'inspectGroup', { group: deadLetterTopic(group), ...part });
  const ids = unsettled.map(({ id }) => id);
  const messages = ids.length === 0 ? [] : await cluster.messagesByIds(caller, ids);
  // An erased dead letter has nothing left to show or to redrive.
  const items = messages.flatMap((message) =>
    message === undefined || message instanceof Error ? [] : [deadLetterOf(group, message)],
  );
  return { items, next };
}

/**
 * Publishes the oldest dead letters of a group to their topics again, for this group only, at most `limits.leasedJobs`.
 * Call this function again until no dead letters are left. After an interruption, the same caller publishes no dead
 * letter twice. Throws `FORBIDDEN` if the caller may not publish or work on the group and its dead letters, and
 * `NO_GROUP` if the group was removed.
 */
export async function redrive(cluster: Cluster, caller: Caller, group: string): Promise<Redrive> {
  requireScope(caller.identity, 'messages:write');
  const dead = deadLetterTopic(group);
  const { depth, maxAttempts } = await cluster.call(caller, 'inspectGroup', { group: dead, limit: 1 });
  if (depth === 0) return { redriven: 0, refused: [], remaining: 0 };
  const { topics } = await cluster.call(caller, 'inspectGroup', { group, limit: 1 });
  await allowAllAttempts(cluster, caller, { group: dead, maxAttempts });
  const { jobs } = await cluster.call(caller, 'lease', { group: dead, count: limits.leasedJobs });
  if (jobs.length === 0) return { redriven: 0, refused: [], remaining: depth };
  const refusals = await publishAll(cluster, caller, { group, topics }, jobs).catch(async (error) => {
    const releases = jobs.map(({ receipt }): Settlement => ({ outcome: 'release', receipt }));
    await settle(cluster, caller, dead, releases);
    throw error;
  });
  const settlements = jobs.map(({ receipt, attempt }, i): Settlement => {
    const reason = refusals[i]?.message.slice(0, limits.failureReason);
    if (reason === undefined) return { outcome: 'done', receipt };
    return { outcome: 'retry', receipt, reason, delayMs: Math.min(attempt * 1_000, maxRefusedMs) };
  });
  await settle(cluster, caller, dead, settlements);
  const refused = refusedAmong(jobs, refusals);
  const redriven = jobs.length - refused.length;
  // More dead letters may have arrived meanwhile.
  const { depth: remaining } = await cluster.call(caller, 'inspectGroup', { group: dead, limit: 1 });
  return { redriven, refused, remaining };
}

/**
 * Like `redrive`, for the dead letter with this id. Returns the id of the new job. Throws the errors of
 * `takeDeadLetter`, and the errors of the publish, after which the letter stays.
 */
export async function redriveOne(cluster: Cluster, caller: Caller, group: string, id: string): Promise<string> {
  requireScope(caller.identity, 'messages:write');
  const dead = deadLetterTopic(group);
  const report = await cluster.call(caller, 'inspectGroup', { group, limit: 1 });
  const { message, receipt } = await takeDeadLetter(cluster, caller, group, id);
  const { results } = await publishFor(cluster, caller, report, [draftOf(group, message)]).catch(async (error) => {
    await settle(cluster, caller, dead, [{ outcome: 'release', receipt }]);
    throw error;
  });
  await settle(cluster, caller, dead, [{ outcome: 'done', receipt }]);
  return results[0]?.id ?? '';
}

/**
 * Takes a dead letter off the list without redriving it. Its message stays in the topic. Throws the errors of
 * `takeDeadLetter`.
 */
export async function discardDeadLetter(cluster: Cluster, caller: Caller, group: string, id: string): Promise<void> {
  const { receipt } = await takeDeadLetter(cluster, caller, group, id);
  await settle(cluster, caller, deadLetterTopic(group), [{ outcome: 'done', receipt }]);
}

/** Like `redrive`, for the dead letters with these ids, in their order. */
export async function redriveByIds(
  cluster: Cluster,
  caller: Caller,
  group: string,
  ids: readonly string[],
): Promise<Clearance> {
  requireScope(caller.identity, 'messages:write');
  const report = await cluster.call(caller, 'inspectGroup', { group, limit: 1 });
  return await clear(cluster, caller, group, ids, (jobs) => publishAll(cluster, caller, report, jobs));
}

/** Like `discardDeadLetter`, for several dead letters. */
export function discardByIds(
  cluster: Cluster,
  caller: Caller,
  group: string,
  ids: readonly string[],
): Promise<Clearance> {
  return clear(cluster, caller, group, ids, async () => []);
}

/**
 * Leases dead letters, and takes each letter off the list for which `handle` returns no refusal. All other letters are
 * released, also after an error.
 */
async function clear(
  cluster: Cluster,
  caller: Caller,
  group: string,
  ids: readonly string[],
  handle: (jobs: readonly Job[]) => Promise<Refusals>,
): Promise<Clearance> {
  const dead = await prepareLeases(cluster, caller, group);
  const jobs: Job[] = [];
  const inUse: Clearance['refused'][number][] = [];
  const lease = async (id: string): Promise<DeadLetterLease> => {
    try {
      return await cluster.call(caller, 'leaseDeadLetter', { group: dead, id });
    } catch (error) {
      if (!(error instanceof GrapevineError) || error.code !== 'DEAD_LETTER_IN_USE') throw error;
      inUse.push({ id, code: error.code, detail: error.message });
      return {};
    }
  };
  let refusals: Refusals | undefined;
  try {
    for (const waiting = [...new Set(ids)]; waiting.length > 0;) {
      const leases = await Promise.allSettled(waiting.splice(0, parallelLeases).map(lease));
      jobs.push(...leases.flatMap((one) => (one.status === 'fulfilled' ? (one.value.job ?? []) : [])));
      const failed = leases.find((one) => one.status === 'rejected');
      if (failed !== undefined) throw failed.reason;
    }
    refusals = jobs.length === 0 ? [] : await handle(jobs);
  } finally {
    const settlements = jobs.map(({ receipt }, i) => {
      const isCleared = refusals !== undefined && refusals[i] === undefined;
      return { outcome: isCleared ? 'done' : 'release', receipt } as const;
    });
    if (jobs.length > 0) await settle(cluster, caller, dead, settlements);
  }
  const refused = refusedAmong(jobs, refusals);
  return { count: jobs.length - refused.length, refused: [...inUse, ...refused] };
}

/**
 * Settles even if the caller has disconnected or its deadline has passed. Otherwise the letters stay in use until their
 * leases end.
 */
async function settle(cluster: Cluster, caller: Caller, group: string, settlements: Settlement[]): Promise<void> {
  await cluster.call({ ...caller, signal: undefined, deadlineMs: undefined }, 'settle', { group, settlements });
}

function refusedAmong(jobs: readonly Job[], refusals: Refusals): Redrive['refused'] {
  return jobs.flatMap(({ message: { id } }, i) => {
    const refusal = refusals[i];
    return refusal === undefined ? [] : [{ id, code: refusal.code, detail: refusal.message }];
  });
}

/** Call this before dead letters are leased by their ids. Returns the name of the group that reads the dead letters. */
async function prepareLeases(cluster: Cluster, caller: Caller, group: string): Promise<string> {
  const dead = deadLetterTopic(group);
  const { maxAttempts, depth } = await cluster.call(caller, 'inspectGroup', { group: dead, limit: 1 });
  if (depth > 0) await allowAllAttempts(cluster, caller, { group: dead, maxAttempts });
  return dead;
}

/**
 * Leases a dead letter, so that no other request redrives it meanwhile. Throws `NOT_FOUND` if it is not on the list,
 * and `DEAD_LETTER_IN_USE`.
 */
async function takeDeadLetter(cluster: Cluster, caller: Caller, group: string, id: string): Promise<Job> {
  const dead = await prepareLeases(cluster, caller, group);
  const { job } = await cluster.call(caller, 'leaseDeadLetter', { group: dead, id });
  if (job !== undefined) return job;
  throw new GrapevineError(
    'NOT_FOUND',
    `The group ${group} has no dead letter ${id}. It may have been redriven or discarded.`,
  );
}

/**
 * Gives the group that reads the dead letters the most attempts possible. Each refused redrive counts as an attempt, so
 * a letter would otherwise soon move on to yet another dead-letter topic.
 */
async function allowAllAttempts(
  cluster: Cluster,
  caller: Caller,
  { group, maxAttempts }: Pick<GroupReport, 'group' | 'maxAttempts'>,
): Promise<void> {
  if (maxAttempts < limits.attempts) await cluster.call(caller, 'defineGroup', { group, maxAttempts: limits.attempts });
}

/** Publishes the messages in their order. Returns, per message, why it was refused, or undefined. */
async function publishAll(cluster: Cluster, caller: Caller, reader: Reader, jobs: readonly Job[]): Promise<Refusals> {
  const publish = async (messages: readonly DraftInput[]): Promise<GrapevineError | undefined> => {
    try {
      await publishFor(cluster, caller, reader, messages);
      return undefined;
    } catch (error) {
      if (error instanceof GrapevineError) return error;
      throw error;
    }
  };
  const drafts = jobs.map(({ message }) => draftOf(reader.group, message));
  // One request for all messages. If it is refused, one request per message shows which messages are the reason.
  if ((await publish(drafts)) === undefined) return drafts.map(() => undefined);
  const refusals: (GrapevineError | undefined)[] = [];
  for (const draft of drafts) refusals.push(await publish([draft]));
  return refusals;
}

/** Throws `INVALID_ARGUMENT` for messages that the group would never get. */
async function publishFor(
  cluster: Cluster,
  caller: Caller,
  { group, topics }: Reader,
  messages: readonly DraftInput[],
) {
  const unread = messages.find(({ topic }) => !topics.includes(topic));
  if (unread !== undefined) {
    const detail =
      unread.headers?.[deadOriginHeader] === undefined
        ? `The group ${group} does not read the topic ${unread.topic} any more.`
        : 'Dead letters of an incoming route cannot be redriven. Publish the message yourself, and discard its letter.';
    throw new GrapevineError('INVALID_ARGUMENT', detail);
  }
  return await cluster.publish(caller, { messages }, deadLetterTopic(group));
}

function draftOf(group: string, letter: Message): DraftInput {
  const { id, origin: _origin, seq: _seq, hlc: _hlc, author: _author, key: _key, ...content } = letter;
  return { ...content, ...redrivenCopy(group, letter), idempotencyKey: redriveKey(id) };
}

function deadLetterOf(group: string, { id, hlc, key, contentType, body, headers }: Message): DeadLetter {
  const names = deadLetterHeaders;
  return {
    id,
    topic: headers[names.topic] ?? group,
    originalId: headers[names.id] ?? null,
    reason: headers[names.reason] ?? '',
    attempts: deadAttemptsIn(headers),
    failedMs: hlcHexMs(hlc),
    key: jobKeyOf({ key, headers }) ?? null,
    contentType,
    body,
  };
}
