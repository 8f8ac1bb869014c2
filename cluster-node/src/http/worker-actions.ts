import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { PublishBatchResponse } from '@grapevine/shared/contracts/publish-batch.ts';
import {
  abandonRequestSchema,
  type ExtendResponse,
  extendRequestSchema,
  groupNameSchema,
  type LeaseResponse,
  leaseCallHeader,
  leaseCallSchema,
  leaseRequestSchema,
  type SettleRequest,
  type SettleResponse,
  settleRequestSchema,
  type WorkResponse,
  workRequestSchema,
} from '@grapevine/shared/contracts/queue-api.ts';
import { workBatchSchema } from '@grapevine/shared/contracts/work-batch.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { type Identity, requireScope } from '@grapevine/shared/identity/identity.ts';
import { z } from 'zod';
import type { LeaseWait, QueueService } from '../queue-driver/queue-service.ts';
import { requireGroupAccess } from './queue-access.ts';
import { type BatchRoute, type Outcome, type RequestBatchOptions, type Run, respondToEach } from './request-batch.ts';

/** The requests that workers send all the time, by the last part of their path: `POST /v1/queues/GROUP/ACTION`. */
export const workerActions = ['lease', 'settle', 'work', 'extend', 'abandon'] as const;

/** What a worker wants of a group. */
export interface WorkerRequest {
  readonly identity: Identity;
  readonly group: string;
  /** Parsed JSON, not validated yet. */
  readonly body: unknown;
  /** The header `leaseCallHeader`, not validated yet. */
  readonly call?: unknown;
  /** Aborted when the worker has disconnected. */
  readonly signal: AbortSignal;
}

/** In a batch, each worker gets one job at most, because the jobs of all are in one response. */
const singleWorkSchema = workRequestSchema.extend({ count: z.literal(1).default(1), waitMs: z.literal(0).default(0) });

const callSchema = leaseCallSchema.optional();

interface SingleWork extends SettleRequest {
  readonly group: string;
}

/** Serves `workerActions`, for one worker or several. */
export class WorkerActions
  implements Record<(typeof workerActions)[number], (request: WorkerRequest) => Promise<object>>
{
  readonly #queues: QueueService;
  readonly #batches: RequestBatchOptions;

  constructor(queues: QueueService, batches: RequestBatchOptions) {
    this.#queues = queues;
    this.#batches = batches;
  }

  async lease({ identity, group, body, call, signal }: WorkerRequest): Promise<LeaseResponse> {
    const wait = parseInput(leaseRequestSchema, body, 'request');
    requireGroupAccess(identity, group, await this.#queues.topicsOf(group));
    return this.#lease(identity, group, { ...wait, signal, call: parseInput(callSchema, call, leaseCallHeader) });
  }

  async settle({ identity, group, body }: WorkerRequest): Promise<SettleResponse> {
    const settlements = parseInput(settleRequestSchema, body, 'request');
    requireGroupAccess(identity, group, await this.#queues.topicsOf(group));
    return this.#queues.settle(group, settlements);
  }

  async extend({ identity, group, body }: WorkerRequest): Promise<ExtendResponse> {
    const { receipts } = parseInput(extendRequestSchema, body, 'request');
    requireGroupAccess(identity, group, await this.#queues.topicsOf(group));
    return this.#queues.extend(group, receipts);
  }

  async abandon({ identity, group, body }: WorkerRequest): Promise<object> {
    const { calls } = parseInput(abandonRequestSchema, body, 'request');
    requireGroupAccess(identity, group, await this.#queues.topicsOf(group));
    await this.#queues.abandon(group, calls);
    return {};
  }

  /** Settles jobs and leases the next ones. */
  work(request: WorkerRequest): Promise<WorkResponse> {
    return this.#work(request, parseInput(workRequestSchema, request.body, 'request'));
  }

  /** Does the work of several workers. BFFs combine their requests like publishes. */
  async workForEach(body: unknown, signal: AbortSignal): Promise<PublishBatchResponse> {
    const { works } = parseInput(workBatchSchema, body, 'request');
    const route: BatchRoute<(typeof works)[number], SingleWork> = {
      path: '/v1/queues/:group/work',
      decode(identity, { group, request }) {
        requireScope(identity, 'queues:work');
        const name = parseInput(groupNameSchema, group, 'group');
        return { group: name, settlements: parseInput(singleWorkSchema, request, 'request').settlements };
      },
      canJoin: (run, next) =>
        run[0].group === next.group && settlementsIn(run) + next.settlements.length <= limits.leasedJobs,
      serve: (identity, run) => this.#workForAll(identity, run, signal),
    };
    return { responses: await respondToEach(this.#batches, route, works) };
  }

  /** Settles the jobs of several workers, and leases one for each, as far as these fit into one response. The others ask again. */
  async #workForAll(identity: Identity, run: Run<SingleWork>, signal: AbortSignal): Promise<Outcome[]> {
    const settlements: SingleWork['settlements'] = [];
    for (const work of run) settlements.push(...work.settlements);
    const request = { settlements, count: run.length, waitMs: 0 };
    const { results, jobs } = await this.#work({ identity, group: run[0].group, signal }, request);
    let end = 0;
    return run.map(({ settlements: { length } }, i) => {
      end += length;
      return { status: 200, body: { results: results.slice(end - length, end), jobs: jobs.slice(i, i + 1) } };
    });
  }

  async #work(
    { identity, group, call, signal }: Omit<WorkerRequest, 'body'>,
    { settlements, count, waitMs }: z.output<typeof workRequestSchema>,
  ): Promise<WorkResponse> {
    const wait = { count, waitMs, signal, call: parseInput(callSchema, call, leaseCallHeader) };
    requireGroupAccess(identity, group, await this.#queues.topicsOf(group));
    const { results } = await this.#queues.settle(group, { settlements });
    // The worker has to learn what was settled. Its next request reports the error if that persists.
    const { jobs } = await this.#lease(identity, group, wait).catch(() => ({ jobs: [] }));
    return { results, jobs };
  }

  /** The group may get other topics while the request waits for its owner, so the jobs themselves are checked too. */
  async #lease(identity: Identity, group: string, wait: LeaseWait): Promise<LeaseResponse> {
    const response = await this.#queues.lease(group, wait);
    const topics = response.jobs.map(({ message }) => message.topic);
    try {
      requireGroupAccess(identity, group, topics);
    } catch (error) {
      const settlements = response.jobs.map(({ receipt }) => ({ receipt, outcome: 'release' }) as const);
      await this.#queues.settle(group, { settlements });
      throw error;
    }
    return response;
  }
}

function settlementsIn(run: Run<SingleWork>): number {
  return run.reduce((sum, { settlements }) => sum + settlements.length, 0);
}
