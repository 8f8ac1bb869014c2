import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import type { queueOperations } from '@grapevine/shared/contracts/operations.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { addedSettings } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { leaseCallHeader, leaseCallSchema } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { leaseCallsHeader } from '@grapevine/shared/contracts/queues/work-batch.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { closeSignal } from '@grapevine/shared/http/close-signal.ts';
import type { WorkerRequests } from '../../queues/driver/requests/worker-requests.ts';
import type { Exchange, Handlers } from '../dispatcher.ts';
import type { RequestBatchOptions } from '../request-batch.ts';
import { leaseFor, type Sender, workFor } from './leasing.ts';
import {
  cancelAccess,
  jobAccess,
  mayInspect,
  mayLimitDepth,
  requireGroupAccess,
  requireInspection,
} from './queue-access.ts';
import { workForEach } from './work-batch.ts';

type InGroup = { readonly group: string };
type Handle<Request, Result> = (request: Request, exchange: Exchange) => Promise<Result>;

export function queueHandlers(
  queues: WorkerRequests,
  batches: RequestBatchOptions,
): Handlers<keyof typeof queueOperations> {
  /** Lets only callers with access to the group and its topics through to `handle`. */
  const inGroup =
    <Request extends InGroup, Result>(handle: Handle<Request, Result>) =>
    async (request: Request, exchange: Exchange): Promise<Result> => {
      requireGroupAccess(exchange.identity, request.group, await queues.topicsOf(request.group));
      return handle(request, exchange);
    };
  /** Like `inGroup`, for reads. The group may get other topics meanwhile, so the topics are checked afterwards too. */
  const inspecting =
    <Request extends InGroup, Result>(handle: Handle<Request, Result>) =>
    async (request: Request, exchange: Exchange): Promise<Result> => {
      const { group } = request;
      requireInspection(exchange.identity, group, await queues.topicsOf(group));
      const result = await handle(request, exchange);
      requireInspection(exchange.identity, group, await queues.topicsOf(group));
      return result;
    };
  return {
    workBatch: ({ works }, exchange) => workForEach(queues, batches, works, batchSenderOf(exchange, works.length)),
    work: inGroup(({ group, settlements, count, waitMs }, exchange) =>
      workFor(queues, exchange.identity, group, { settlements }, { count, waitMs, ...senderOf(exchange) }),
    ),
    lease: inGroup(({ group, count, waitMs }, exchange) =>
      leaseFor(queues, exchange.identity, group, { count, waitMs, ...senderOf(exchange) }),
    ),
    settle: inGroup(({ group, settlements }, { identity }) => queues.settle(group, { settlements }, identity.subject)),
    extend: inGroup(({ group, receipts }, { identity }) => queues.extend(group, receipts, identity.subject)),
    reportProgress: inGroup(({ group, reports }) => queues.reportProgress(group, { reports })),
    readJobs: async ({ group, ids }, { identity }) => ({
      jobs: await queues.readJobs(group, ids, jobAccess(identity, group)),
    }),
    jobChanges: inGroup(({ group, after, waitMs }, { request }) =>
      queues.jobChanges(group, after, { waitMs, signal: closeSignal(request.socket) }),
    ),
    cancelJob: ({ group, id }, { identity }) => queues.control.cancel(group, id, cancelAccess(identity, group)),
    waitForCancellations: inGroup(async ({ group, ...wait }, { request }) => ({
      cancellations: await queues.control.cancellations(group, wait, closeSignal(request.socket)),
    })),
    async leaseDeadLetter({ group, id }, exchange) {
      requireGroupAccess(exchange.identity, group, [group]);
      return await queues.control.leaseDeadLetter(group, id, senderOf(exchange).calls?.[0]);
    },
    abandon: inGroup(({ group, calls }) => queues.abandon(group, calls)),
    removeGroup: inGroup(({ group }, { requireCaller }) => queues.remove(group, requireCaller)),
    replayGroup: inGroup(({ group, fromMs }, { requireCaller }) => queues.replay(group, { fromMs }, requireCaller)),
    async inspectGroup({ group, ...part }, { identity }) {
      requireInspection(identity, group, await queues.topicsOf(group));
      const report = await queues.inspect(group, part);
      // The group may have got other topics meanwhile.
      requireInspection(identity, group, [...report.topics, ...report.unsettled.map(({ topic }) => topic)]);
      return report;
    },
    readFailedAttempts: inspecting(async ({ group, id }, { identity }) => ({
      attempts: await queues.diagnosis.failedAttempts(group, id, jobAccess(identity, group)),
    })),
    listFinishedJobs: inspecting(({ group, ...part }, { identity }) =>
      queues.diagnosis.finishedJobs(group, part, jobAccess(identity, group)),
    ),
    summarizeDeadLetters: inspecting(({ group }) => queues.diagnosis.summarizeLetters(group)),
    findDeadLetters: inspecting(({ group, ...search }) => queues.diagnosis.findLetters(group, search)),
    async defineGroup({ group, ...settings }, { identity, requireCaller }) {
      const current = await queues.topicsOf(group, settings.topics ?? [group]);
      requireGroupAccess(identity, group, [...(settings.topics ?? []), ...current]);
      await queues.define(group, settings, (topic) => mayLimitDepth(identity, topic), requireCaller);
    },
    listGroups: (part, { identity }) => queues.list(part, (group, topics) => mayInspect(identity, group, topics)),
    vote(question) {
      const { requestId, agreed, vector, isRecovering, doubts, rank, reached, waitMs, groups } = queues.vote(question);
      return {
        requestId,
        agreed: [...agreed],
        vector: encodeToken(vector),
        isRecovering,
        doubts: [...doubts],
        rank,
        reached,
        waitMs,
        groups,
        knownSettings: Object.keys(addedSettings),
      };
    },
  };
}

function senderOf({ request: { headers, socket }, random }: Exchange): Sender {
  const header = headers[leaseCallHeader];
  const calls = header === undefined ? undefined : [parseInput(leaseCallSchema, header, leaseCallHeader)];
  return { calls, signal: closeSignal(socket), random };
}

/** The sender of a batch names a call id for every request, or for no request. */
function batchSenderOf(exchange: Exchange, requests: number): Sender {
  const sender = { signal: closeSignal(exchange.request.socket), random: exchange.random };
  const header = exchange.request.headers[leaseCallsHeader];
  if (header === undefined) return { ...sender, calls: undefined };
  const calls = String(header).split(',');
  if (calls.length !== requests) {
    throw new GrapevineError('INVALID_ARGUMENT', `${leaseCallsHeader}: expected an id for each request.`);
  }
  return { ...sender, calls: calls.map((call) => parseInput(leaseCallSchema, call, leaseCallsHeader)) };
}
