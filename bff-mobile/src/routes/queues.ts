import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { topicOfSegment, topicPathSegmentSchema } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { currentSettingsSchema, groupChangesSchema } from '@grapevine/shared/contracts/queues/group-settings.ts';
import {
  type Group,
  groupNameSchema,
  type WaitingMessage,
  withNodeNames,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { z } from 'zod';
import { bodyErrors } from '../contract/errors.ts';
import { cursorSchema, ifNoneMatch, limitSchema, namesQuerySchema } from '../contract/requests.ts';
import { next, size } from '../contract/responses.ts';
import { content, type EndpointRequest, endpoint, type Parameter } from '../endpoint.ts';
import { nextLink, type Reply } from '../reply.ts';

export const queueErrors: readonly ErrorCode[] = ['NO_QUORUM'];
/** Errors of requests about one group. */
const groupErrors: readonly ErrorCode[] = [...queueErrors, 'INVALID_TOPIC', 'NO_GROUP'];

export const groupParameter: Parameter = {
  name: 'group',
  in: 'path',
  schema: topicPathSegmentSchema,
  description:
    'The name of the group, written like a topic. A group that is not defined reads the topic with its own name.',
};

export const queueQuerySchema = z.strictObject({
  limit: limitSchema,
  after: cursorSchema.optional().describe('`next` of the previous page.'),
});

const momentSchema = z.iso.datetime({ offset: true });

const changesBodySchema = groupChangesSchema.extend({
  skipBefore: momentSchema
    .optional()
    .describe('A new group skips messages that were published before this time. Other groups ignore it.'),
});

const replayBodySchema = z.strictObject({
  from: momentSchema.describe('Messages that were published since this time are delivered once more.'),
});

/** The state of a group of workers. */
const groupSchema = z.object({
  name: z.string(),
  ...currentSettingsSchema.shape,
  owner: z.string().nullable().describe('The node that delivers the messages; null if none does at present.'),
  depth: size.describe('Messages that are not settled, whatever they wait for.'),
  oldestAt: z.iso.datetime().nullable().describe('When the oldest of them was published.'),
  inFlight: size
    .nullable()
    .describe('Messages that workers have. Null in lists if another node than the one that responded knows it.'),
  retrying: size.describe('Messages that failed and will be tried again.'),
  deadLetters: size.describe('Messages that failed for good and were not redriven or discarded.'),
});
const groupListSchema = z.object({ items: z.array(groupSchema), next });

const unsettledMessageSchema = z.object({
  id: hashSchema,
  topic: z.string(),
  key: z.string().optional(),
  publishedAt: z.iso.datetime(),
  attempts: size.describe('Failed attempts so far.'),
  why: z
    .string()
    .describe(
      'Why it is not delivered now: `no-worker`, `in-flight`, `recording`, `retry`, `scheduled`, `key` (an earlier message with its key is not settled), `previous-owner` (a worker may still have a message with its key), `damaged` (it waits for its own repair), `repair` (an earlier message is corrupted and may have its key), `in-flight-limit`, `rate-limit`, `paused` or `backlog`. Later releases can add reasons.',
    ),
  until: z.iso.datetime().optional().describe('When that ends at the latest, if it is known.'),
  reason: z.string().optional().describe('Why the last attempt failed.'),
  behind: hashSchema.optional().describe('Id of the earlier message with the same key.'),
});
const groupReportSchema = groupSchema.extend({
  unsettled: z.array(unsettledMessageSchema).describe('Messages that are not settled, in topic order.'),
  next,
});

export const queueEndpoints = [
  endpoint({
    method: 'get',
    path: '/queues',
    id: 'listGroups',
    tag: 'queues',
    summary: 'List groups',
    description:
      'The groups that the caller may use, in byte order of their names. A group is listed once it is defined, has processed a job, or a service has added one.',
    scope: operations.listGroups.scope,
    parameters: [ifNoneMatch],
    query: namesQuerySchema,
    responses: content('A page of groups.', { name: 'GroupList', of: groupListSchema }, 'Link'),
    errors: queueErrors,
    async handle({ request, caller, query }, { cluster }) {
      const { groups, next } = await cluster.call(caller, 'listGroups', query);
      return { headers: nextLink(request, 'after', next), body: { items: groups.map(groupView), next } };
    },
  }),
  endpoint({
    method: 'get',
    path: '/queues/{group}',
    id: 'inspectGroup',
    tag: 'queues',
    summary: 'Inspect a group',
    description:
      'The state of a group, and why each of its messages waits. Pass `next` as `after` to get the next page of messages.',
    scope: operations.inspectGroup.scope,
    parameters: [groupParameter, ifNoneMatch],
    query: queueQuerySchema,
    responses: content(
      'The state of the group, and a page of its unsettled messages.',
      { name: 'GroupReport', of: groupReportSchema },
      'Link',
    ),
    errors: [...groupErrors, 'INVALID_CURSOR'],
    async handle({ request, caller, query }, { cluster }) {
      const report = await cluster.call(caller, 'inspectGroup', { group: groupOf(request), ...query });
      const body = { ...groupView(report), unsettled: report.unsettled.map(unsettledView), next: report.next };
      return { headers: nextLink(request, 'after', report.next), body };
    },
  }),
  endpoint({
    method: 'patch',
    path: '/queues/{group}',
    id: 'defineGroup',
    tag: 'queues',
    summary: 'Define, pause or resume a group',
    description:
      'Changes settings of a group; those that are left out stay as they are. Topics, filter and order cannot change once the group has delivered messages. While a group is paused, its messages wait, and workers can still settle those that they have.',
    scope: operations.defineGroup.scope,
    parameters: [groupParameter],
    body: { name: 'GroupChanges', of: changesBodySchema, example: { maxAttempts: 10, paused: false } },
    responses: [
      {
        status: 200,
        description: 'The state of the group with its new settings.',
        schema: { name: 'Group', of: groupSchema },
        headers: [],
      },
    ],
    errors: [...queueErrors, ...bodyErrors, 'INVALID_TOPIC', 'GROUP_IN_USE'],
    async handle({ request, caller, body: { skipBefore, ...settings } }, { cluster }) {
      const group = groupOf(request);
      const skipBeforeMs = skipBefore === undefined ? undefined : Date.parse(skipBefore);
      await cluster.call(caller, 'defineGroup', { group, ...withNodeNames(settings), skipBeforeMs });
      return stateOf(cluster, caller, group);
    },
  }),
  endpoint({
    method: 'delete',
    path: '/queues/{group}',
    id: 'removeGroup',
    tag: 'queues',
    summary: 'Remove a group',
    description:
      'Its messages are not delivered any more, and retention can erase them. Its workers get `NO_GROUP` until it is defined again; it then starts as a new group. A repeated request has the same result.',
    scope: operations.removeGroup.scope,
    parameters: [groupParameter],
    responses: [{ status: 204, description: 'The group is removed.', headers: [] }],
    errors: groupErrors,
    async handle({ request, caller }, { cluster }) {
      await cluster.call(caller, 'removeGroup', { group: groupOf(request) });
      return { status: 204 };
    },
  }),
  endpoint({
    method: 'post',
    path: '/queues/{group}/replay',
    id: 'replayGroup',
    tag: 'queues',
    summary: 'Repeat messages',
    description: 'Delivers every message once more that was published since a time, as if it had never been delivered.',
    scope: operations.replayGroup.scope,
    parameters: [groupParameter],
    body: { name: 'Replay', of: replayBodySchema, example: { from: '2026-01-31T12:00:00Z' } },
    responses: [
      { status: 200, description: 'The state of the group.', schema: { name: 'Group', of: groupSchema }, headers: [] },
    ],
    errors: [...groupErrors, ...bodyErrors],
    async handle({ request, caller, body }, { cluster }) {
      const group = groupOf(request);
      await cluster.call(caller, 'replayGroup', { group, fromMs: Date.parse(body.from) });
      return stateOf(cluster, caller, group);
    },
  }),
];

export function groupOf({ params }: EndpointRequest): string {
  return parseInput(groupNameSchema, topicOfSegment(String(params['group'])), 'group');
}

async function stateOf(
  cluster: ClusterClient,
  caller: Caller,
  group: string,
): Promise<Reply<z.output<typeof groupSchema>>> {
  return { body: groupView(await cluster.call(caller, 'inspectGroup', { group, limit: 1 })) };
}

function groupView(group: Group): z.output<typeof groupSchema> {
  const { group: name, owner, depth, oldestMs, inFlight, retrying, deadLetters } = group;
  const oldestAt = oldestMs === null ? null : new Date(oldestMs).toISOString();
  // The schema leaves out every member that is no setting.
  return { name, ...currentSettingsSchema.parse(group), owner, depth, oldestAt, inFlight, retrying, deadLetters };
}

function unsettledView({ key, publishedMs, atMs, ...others }: WaitingMessage): z.output<typeof unsettledMessageSchema> {
  return {
    ...others,
    key: key ?? undefined,
    publishedAt: new Date(publishedMs).toISOString(),
    until: atMs === undefined ? undefined : new Date(Math.round(atMs)).toISOString(),
  };
}
