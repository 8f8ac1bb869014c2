import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import type { Group, GroupActivity, ListPart, WorkerReport } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { groupNameSchema } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { builder } from '../builder.ts';
import { readSize, readTopicCursor, topicCursor } from '../page-arguments.ts';
import { failingShare, isFailing } from './failing-share.ts';
import { settingFields } from './group-settings.ts';

const QueueWorkerType = builder.objectRef<WorkerReport>('QueueWorker').implement({
  description: 'The workers of a group that have the same principal.',
  fields: (t) => ({
    principal: t.exposeString('principal'),
    waiting: t.exposeInt('waiting', { description: 'Requests that wait for jobs.' }),
    idleMs: t.exposeFloat('idleMs', { description: 'Time since the last request; 0 while one waits.' }),
    doneLastMinute: t.exposeInt('doneLastMinute'),
    failedLastMinute: t.exposeInt('failedLastMinute', { description: 'Attempts that they reported as failed.' }),
  }),
});

const GroupActivityType = builder.objectRef<GroupActivity>('GroupActivity').implement({
  description: 'What the workers of a group have done at its present owner.',
  fields: (t) => ({
    waitingWorkers: t.exposeInt('waitingWorkers', {
      description: 'Requests that wait for jobs. An idle worker has one.',
    }),
    idleMs: t.exposeFloat('idleMs', {
      nullable: true,
      description: 'Time since the last request of a worker; null if the owner has seen none.',
    }),
    doneLastMinute: t.exposeInt('doneLastMinute', { description: 'Jobs that workers have completed.' }),
    failedLastMinute: t.exposeInt('failedLastMinute', {
      description: 'Attempts that workers reported as failed, or whose lease ended.',
    }),
    failingShare: t.float({
      nullable: true,
      description: 'The share of the attempts of the last minute that failed, from 0 to 1; null if there were none.',
      resolve: failingShare,
    }),
    failing: t.boolean({
      description: 'Whether at least 5 attempts failed in the last minute, and at least a tenth of all.',
      resolve: isFailing,
    }),
    workers: t.expose('workers', {
      type: [QueueWorkerType],
      description: 'The 20 with the newest requests, newest first.',
    }),
  }),
});

export const QueueGroupType = builder.objectRef<Group>('QueueGroup').implement({
  description:
    'The workers that share the messages of some topics: each message is delivered to one of them, until it is settled.',
  fields: (t) => ({
    name: t.exposeString('group'),
    ...settingFields(t),
    owner: t.exposeString('owner', {
      nullable: true,
      description: 'The node that delivers its messages; null if none does at present.',
    }),
    depth: t.expose('depth', {
      type: 'BigInt',
      description: 'Messages that are not settled, whatever they wait for.',
    }),
    oldestAt: t.field({
      type: 'DateTime',
      nullable: true,
      description: 'When the oldest of them was published.',
      resolve: ({ oldestMs }) => oldestMs,
    }),
    inFlight: t.exposeInt('inFlight', {
      nullable: true,
      description: 'Messages that workers have. Null in lists if another node than the one that responded knows it.',
    }),
    activity: t.expose('activity', {
      type: GroupActivityType,
      nullable: true,
      description: 'Null if `inFlight` is null.',
    }),
    retrying: t.exposeInt('retrying', { description: 'Messages that failed and will be tried again.' }),
    deadLetters: t.expose('deadLetters', {
      type: 'BigInt',
      description: 'Messages that failed for good and were not redriven or discarded.',
    }),
  }),
});

interface GroupPage {
  readonly groups: readonly Group[];
  readonly next: string | null;
}

const QueueGroupPageType = builder.objectRef<GroupPage>('QueueGroupPage').implement({
  description: 'Groups in byte order of their names.',
  fields: (t) => ({
    nodes: t.field({ type: [QueueGroupType], resolve: ({ groups }) => [...groups] }),
    pageInfo: t.field({
      type: builder.pageInfoRef(),
      resolve: ({ next }) => pageInfoOf(next === null ? null : topicCursor(next)),
    }),
  }),
});

/**
 * Changes of work queues require this scope for the group, together with `messages:read` for its topics. Nodes check
 * both.
 */
export const queueRules: FieldRules = { scope: operations.defineGroup.scope };
/** Like `queueRules`, for reads. */
export const inspectionRules: FieldRules = { scope: operations.inspectGroup.scope };
/**
 * Milliseconds for which a list waits for the owners of its groups. An owner that hangs must not hide the groups of
 * other owners.
 */
const ownersMs = 2_000;
/** A node counts what each group has not settled. */
const countingCost = 10;

builder.queryFields((t) => ({
  queueGroups: t.field({
    type: QueueGroupPageType,
    description:
      'The groups that the caller may use. A group is listed once it is defined, has processed a job, or a service has added one.',
    args: {
      first: t.arg.int(),
      after: t.arg.string(),
      askOwners: t.arg.boolean({
        description: 'Also asks the owners of the groups, which know `inFlight` and `activity`.',
      }),
    },
    extensions: { ...inspectionRules, cost: countingCost, argumentCosts: { askOwners: 2 * countingCost } },
    resolve: async (_root, args, { cluster, caller }) => {
      const part = { limit: readSize('first', args.first), after: readTopicCursor(args.after) };
      const page = await cluster.call(caller, 'listGroups', part);
      return args.askOwners === true ? { ...page, groups: await fromOwners(cluster, caller, part, page.groups) } : page;
    },
  }),
  queueGroup: t.field({
    type: QueueGroupType,
    description: 'The state of a group. One that is not defined reads the topic with its own name.',
    args: { name: t.arg.string({ required: true }) },
    extensions: { ...inspectionRules, cost: countingCost },
    resolve: async (_root, { name }, { cluster, caller }) =>
      cluster.call(caller, 'inspectGroup', { group: groupOf(name), limit: 1 }),
  }),
}));

/** Replaces each group of a page by its owner's version of the group, if the owner responds. */
async function fromOwners(
  cluster: ClusterClient,
  caller: Caller,
  part: ListPart,
  groups: readonly Group[],
): Promise<Group[]> {
  const owners = new Set(groups.flatMap(({ owner, inFlight }) => (owner !== null && inFlight === null ? [owner] : [])));
  const hurried = { ...caller, deadlineMs: systemClock.monotonicMs() + ownersMs };
  const pages = await Promise.allSettled(
    [...owners].map((owner) => cluster.callAt(hurried, owner, 'listGroups', part)),
  );
  const owned = pages
    .flatMap((page) => (page.status === 'fulfilled' ? page.value.groups : []))
    .filter(({ inFlight }) => inFlight !== null);
  return groups.map((listed) => owned.find(({ group }) => group === listed.group) ?? listed);
}

export function groupOf(name: string): string {
  return parseInput(groupNameSchema, name, 'group');
}

/** Pages of queues can only be read forward. */
export function pageInfoOf(next: string | null) {
  return { hasNextPage: next !== null, hasPreviousPage: false, startCursor: null, endCursor: next };
}
