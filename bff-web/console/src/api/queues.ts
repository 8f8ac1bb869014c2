import { z } from 'zod';
import { forwardSchema } from './page-info.ts';

const activitySchema = z.object({
  waitingWorkers: z.number(),
  idleMs: z.number().nullable(),
  doneLastMinute: z.number(),
});

const groupSchema = z.object({
  name: z.string(),
  topics: z.array(z.string()),
  filter: z
    .object({
      key: z.string().nullable(),
      author: z.string().nullable(),
      headers: z.record(z.string(), z.string()).nullable(),
    })
    .nullable(),
  ordered: z.boolean(),
  orderAcrossAuthors: z.boolean(),
  maxAttempts: z.number(),
  maxInFlight: z.number(),
  rateLimit: z.object({ jobs: z.number(), perMs: z.number() }).nullable(),
  maxDepth: z.number().nullable(),
  paused: z.boolean(),
  owner: z.string().nullable(),
  depth: z.number(),
  oldestAt: z.string().nullable(),
  inFlight: z.number().nullable(),
  activity: activitySchema.nullable(),
  retrying: z.number(),
  deadLetters: z.number(),
});
export type QueueGroup = z.infer<typeof groupSchema>;

const groupFields = `name topics filter { key author headers } ordered maxAttempts maxInFlight rateLimit { jobs perMs } maxDepth paused owner
  orderAcrossAuthors depth oldestAt inFlight activity { waitingWorkers idleMs doneLastMinute } retrying deadLetters`;

export const groupsSchema = z.object({
  queueGroups: z.object({ nodes: z.array(groupSchema), pageInfo: forwardSchema }),
});
export const groupsQuery = `query Groups($after: String) { queueGroups(first: 100, after: $after, askOwners: true) {
  nodes { ${groupFields} } pageInfo { hasNextPage endCursor }
} }`;

const unsettledSchema = z.object({
  id: z.string(),
  topic: z.string(),
  key: z.string().nullable(),
  body: z.string().nullable(),
  publishedAt: z.string(),
  attempts: z.number(),
  why: z.string(),
  until: z.string().nullable(),
  reason: z.string().nullable(),
  behind: z.string().nullable(),
});
export type UnsettledMessage = z.infer<typeof unsettledSchema>;

const deadLetterSchema = z.object({
  id: z.string(),
  originalId: z.string().nullable(),
  topic: z.string(),
  reason: z.string(),
  attempts: z.number(),
  failedAt: z.string(),
  body: z.string(),
});
export type DeadLetter = z.infer<typeof deadLetterSchema>;

const workerSchema = z.object({
  principal: z.string(),
  waiting: z.number(),
  idleMs: z.number(),
  doneLastMinute: z.number(),
  failedLastMinute: z.number(),
});
export type Worker = z.infer<typeof workerSchema>;

const detailsSchema = groupSchema.extend({
  activity: activitySchema.extend({ workers: z.array(workerSchema) }).nullable(),
});
export type GroupDetails = z.infer<typeof detailsSchema>;

export const groupStateSchema = z.object({
  unsettledMessages: z.object({ group: detailsSchema, nodes: z.array(unsettledSchema), pageInfo: forwardSchema }),
});
export const groupStateQuery = `query Group($group: String!, $after: String) {
  unsettledMessages(group: $group, first: 10, after: $after) {
    group { ${groupFields} activity { workers { principal waiting idleMs doneLastMinute failedLastMinute } } }
    nodes { id topic key body publishedAt attempts why until reason behind }
    pageInfo { hasNextPage endCursor }
  }
}`;

export const deadLettersSchema = z.object({
  deadLetters: z.object({ nodes: z.array(deadLetterSchema), pageInfo: forwardSchema }),
});
export const deadLettersQuery = `query DeadLetters($group: String!, $after: String) {
  deadLetters(group: $group, first: 10, after: $after) {
    nodes { id originalId topic reason attempts failedAt body } pageInfo { hasNextPage endCursor }
  }
}`;

const jobStatusSchema = z.object({
  state: z.string(),
  attempts: z.number(),
  why: z.string().nullable(),
  until: z.string().nullable(),
  reason: z.string().nullable(),
  progress: z.string().nullable(),
  result: z.string().nullable(),
});
export type JobStatus = z.infer<typeof jobStatusSchema>;
export const jobSchema = z.object({ job: jobStatusSchema });
export const cancelSchema = z.object({ cancelJob: z.object({ state: z.string() }) });

export const pauseSchema = z.object({ defineQueueGroup: z.object({ paused: z.boolean() }) });
export const pauseMutation = `mutation Pause($group: String!, $paused: Boolean!) {
  defineQueueGroup(name: $group, paused: $paused) { paused }
}`;

export const removeGroupSchema = z.object({ removeQueueGroup: z.string() });
export const removeGroupMutation = 'mutation Remove($group: String!) { removeQueueGroup(name: $group) }';

export const redriveOneSchema = z.object({ redriveDeadLetter: z.string() });
export const redriveOneMutation =
  'mutation RedriveOne($group: String!, $id: ID!) { redriveDeadLetter(group: $group, id: $id) }';

export const discardSchema = z.object({ discardDeadLetter: z.string() });
export const discardMutation =
  'mutation Discard($group: String!, $id: ID!) { discardDeadLetter(group: $group, id: $id) }';

export const redriveSchema = z.object({
  redriveDeadLetters: z.object({
    redriven: z.number(),
    refused: z.array(z.object({ id: z.string(), detail: z.string() })),
    remaining: z.number(),
  }),
});
export const redriveMutation = `mutation Redrive($group: String!) {
  redriveDeadLetters(group: $group) { redriven refused { id detail } remaining }
}`;
