import { hash } from 'node:crypto';
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { ServiceImpl } from '@connectrpc/connect';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { cancelJob } from '@grapevine/bff-core/cluster-client/queues/cancel-job.ts';
import {
  type DeadLetter,
  discardDeadLetter,
  listDeadLetters,
  type PublicDeadLetter,
  redriveOne,
} from '@grapevine/bff-core/cluster-client/queues/dead-letters.ts';
import { withReadTimeout } from '@grapevine/bff-core/cluster-client/streams/read-timeout.ts';
import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { ResponseOf } from '@grapevine/shared/contracts/operations.ts';
import { jobIdsSchema } from '@grapevine/shared/contracts/queues/job-api.ts';
import { cancellationsRequestSchema } from '@grapevine/shared/contracts/queues/job-control-api.ts';
import {
  extendRequestSchema,
  type Group,
  leaseRequestSchema,
  replayRequestSchema,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import { z } from 'zod';
import type {
  DeadLetterSchema,
  GroupSchema,
  InspectResponseSchema,
  Queues,
} from '../generated/grapevine/v1/queues_pb.ts';
import { given } from '../given.ts';
import type { StreamPorts } from '../messages/stream-ports.ts';
import { countThatFits } from '../rpc/response-size.ts';
import { callerOf, cutterOf } from '../rpc/rpc-call.ts';
import { waitForCancellations } from './cancellations.ts';
import { settingsOf, settingsView } from './group-settings.ts';
import { statusView, watchJobs } from './job-statuses.ts';
import { groupOf, jobView, progressOf, resultView, settlementsOf } from './jobs.ts';
import { waitForJobs } from './wait-for-jobs.ts';
import { work } from './work.ts';

/** The header with the id that a worker has chosen for a `Lease` request. */
const leaseRequestHeader = 'Grapevine-Lease-Request';

/** Long enough for any usual form of a random id. */
const leaseRequestIdSchema = z.string().min(1).max(128);

const partSchema = z.object({
  limit: z.int().min(1).max(limits.pageSize).default(limits.defaultPageSize),
  // Longer values might not fit into the URL of the request to a node. `next` is a position in a topic, or a name.
  after: z.string().max(1_024).optional(),
});

/** The methods of `grapevine.v1.Queues`. Nodes check the permissions for the group and its topics. */
export function queuesService(ports: StreamPorts): ServiceImpl<typeof Queues> {
  const { cluster } = ports;
  return {
    work: (requests, context) => work(ports, callerOf(context, 'work'), requests),
    async define(request, context) {
      const caller = callerOf(context, 'defineGroup');
      await cluster.call(caller, 'defineGroup', { group: groupOf(request.group), ...settingsOf(request) });
      return {};
    },
    async remove({ group }, context) {
      await cluster.call(callerOf(context, 'removeGroup'), 'removeGroup', { group: groupOf(group) });
      return {};
    },
    async replay({ group, fromMs }, context) {
      const caller = callerOf(context, 'replayGroup');
      const request = parseInput(replayRequestSchema, { fromMs: Number(fromMs) }, 'request');
      await cluster.call(caller, 'replayGroup', { group: groupOf(group), ...request });
      return {};
    },
    async lease({ group, count, waitMs }, context) {
      const caller = callerOf(context, 'lease');
      const wait = parseInput(leaseRequestSchema, { count: given(count), waitMs }, 'request');
      const header = context.requestHeader.get(leaseRequestHeader);
      const leaseCall =
        header === null
          ? undefined
          : leaseCallOf(caller, group, parseInput(leaseRequestIdSchema, header, leaseRequestHeader));
      const jobs = await waitForJobs(ports, { ...caller, leaseCall }, groupOf(group), wait);
      return { jobs: jobs.map(jobView) };
    },
    async abandon({ group, leaseRequest }, context) {
      const caller = callerOf(context, 'abandon');
      const call = leaseCallOf(caller, group, parseInput(leaseRequestIdSchema, leaseRequest, 'lease_request'));
      await cluster.call(caller, 'abandon', { group: groupOf(group), calls: [call] });
      return {};
    },
    async settle({ group, settlements }, context) {
      const caller = callerOf(context, 'settle');
      const { results } = await cluster.call(caller, 'settle', {
        group: groupOf(group),
        settlements: settlementsOf(settlements),
      });
      return { results: results.map(resultView) };
    },
    async extend({ group, receipts }, context) {
      const caller = callerOf(context, 'extend');
      const request = parseInput(extendRequestSchema, { receipts }, 'request');
      const { leaseMs } = await cluster.call(caller, 'extend', { group: groupOf(group), ...request });
      return { leaseMs: leaseMs.map(Math.floor) };
    },
    async reportProgress({ group, reports }, context) {
      await cluster.call(callerOf(context, 'reportProgress'), 'reportProgress', {
        group: groupOf(group),
        ...progressOf(reports),
      });
      return {};
    },
    async getJob({ group, id }, context) {
      const caller = callerOf(context, 'readJobs');
      return { job: statusView(await cluster.jobs.read(caller, groupOf(group), parseInput(hashSchema, id, 'id'))) };
    },
    async *watchJobs({ group, ids }, context) {
      const responses = watchJobs(
        ports,
        callerOf(context, 'readJobs'),
        groupOf(group),
        parseInput(jobIdsSchema, ids, 'ids'),
      );
      yield* withReadTimeout(responses, { readTimeoutMs: ports.slowReaderMs, cut: cutterOf(context) });
    },
    async cancelJob({ group, id }, context) {
      const caller = callerOf(context, 'cancelJob');
      return { job: statusView(await cancelJob(cluster, caller, groupOf(group), parseInput(hashSchema, id, 'id'))) };
    },
    async waitForCancellations({ group, after, waitMs }, context) {
      const caller = callerOf(context, 'waitForCancellations');
      const wait = parseInput(cancellationsRequestSchema, { after: String(after), waitMs }, 'request');
      return { cancellations: await waitForCancellations(ports, caller, groupOf(group), wait) };
    },
    async listDeadLetters({ group, limit, after }, context) {
      const caller = callerOf(context, 'inspectGroup');
      const part = parseInput(partSchema, { limit: given(limit), after: given(after) }, 'request');
      for (;;) {
        const { items, next } = await listDeadLetters(cluster, caller, groupOf(group), part);
        // Only a node can name the position after a letter, so a page that is too large is read again with a lower
        // limit.
        part.limit = countThatFits(items, context);
        if (part.limit === items.length) return { deadLetters: items.map(letterView), next: next ?? '' };
      }
    },
    async redriveDeadLetter({ group, id }, context) {
      const caller = callerOf(context, 'leaseDeadLetter');
      return { id: await redriveOne(cluster, caller, groupOf(group), parseInput(hashSchema, id, 'id')) };
    },
    async discardDeadLetter({ group, id }, context) {
      const caller = callerOf(context, 'leaseDeadLetter');
      await discardDeadLetter(cluster, caller, groupOf(group), parseInput(hashSchema, id, 'id'));
      return {};
    },
    async inspect({ group, limit, after }, context) {
      const caller = callerOf(context, 'inspectGroup');
      const part = parseInput(partSchema, { limit: given(limit), after: given(after) }, 'request');
      return reportView(await cluster.call(caller, 'inspectGroup', { group: groupOf(group), ...part }));
    },
    async listGroups({ limit, after }, context) {
      const caller = callerOf(context, 'listGroups');
      const part = parseInput(partSchema, { limit: given(limit), after: given(after) }, 'request');
      const { groups, next } = await cluster.call(caller, 'listGroups', part);
      return { groups: groups.map(groupView), next: next ?? '' };
    },
  };
}

function reportView(report: ResponseOf<'inspectGroup'>): MessageInitShape<typeof InspectResponseSchema> {
  const { inFlight, unsettled, next } = report;
  return {
    ...figuresOf(report),
    ...settingsView(report),
    inFlight,
    unsettled: unsettled.map(({ key, publishedMs, atMs = 0, reason = '', behind = '', ...message }) => {
      const times = { publishedMs: BigInt(publishedMs), untilMs: BigInt(Math.round(atMs)) };
      return { ...message, ...times, key: key ?? '', reason, behind };
    }),
    next: next ?? '',
  };
}

function letterView(letter: DeadLetter): MessageInitShape<typeof DeadLetterSchema> {
  const { id, topic, reason, attempts, contentType, body } = letter;
  return {
    id,
    originalId: letter.originalId ?? '',
    topic,
    reason,
    attempts,
    failedMs: BigInt(letter.failedMs),
    key: letter.key ?? '',
    contentType,
    body,
  } satisfies EveryField<PublicDeadLetter>;
}

function groupView(summary: Group): MessageInitShape<typeof GroupSchema> {
  return { ...figuresOf(summary), name: summary.group, topics: summary.topics, paused: summary.paused };
}

function figuresOf({ owner, depth, oldestMs, retrying, deadLetters }: Group) {
  return {
    owner: owner ?? '',
    depth: BigInt(depth),
    oldestMs: BigInt(oldestMs ?? 0),
    retrying,
    deadLetters: BigInt(deadLetters),
  };
}

/**
 * Returns the id by which nodes know a `Lease` request. The id depends on the principal, so that a caller cannot
 * abandon another's requests.
 */
function leaseCallOf({ identity }: Caller, group: string, requestId: string): string {
  return hash('sha256', JSON.stringify([identity.subject, group, requestId])).slice(0, 16);
}
