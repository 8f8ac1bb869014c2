import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { operations, type RequestOf, type ResponseOf } from '@grapevine/shared/contracts/operations.ts';
import { groupNameSchema, type SettleRequest } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { type Identity, requireScope } from '@grapevine/shared/identity/identity.ts';
import { z } from 'zod';
import type { WorkerRequests } from '../../queues/driver/requests/worker-requests.ts';
import {
  type BatchRoute,
  type RequestBatchOptions,
  type RequestOutcome,
  type Run,
  respondToEach,
} from '../request-batch.ts';
import { type Sender, workFor } from './leasing.ts';
import { requireGroupAccess } from './queue-access.ts';

const { path, scope, body } = operations.work;

/** In a batch, each worker gets one job at most, because the jobs of all workers are in one response. */
const singleWorkSchema = body.extend({ count: z.literal(1).default(1), waitMs: z.literal(0).default(0) });

interface SingleWork extends SettleRequest {
  readonly group: string;
  /** The id by which the worker can abandon this request. */
  readonly call: string | undefined;
}

/**
 * Does the work of one or more workers. BFFs combine their requests like publishes. `calls` has the id of each request.
 */
export async function workForEach(
  queues: WorkerRequests,
  options: RequestBatchOptions,
  works: RequestOf<'workBatch'>['works'],
  { calls, ...sender }: Sender,
): Promise<ResponseOf<'workBatch'>> {
  const requests = works.map((work, i) => ({ ...work, call: calls?.[i] }));
  const route: BatchRoute<(typeof requests)[number], SingleWork> = {
    path,
    decode(identity, { group, request, call }) {
      requireScope(identity, scope);
      const name = parseInput(groupNameSchema, group, 'group');
      return { group: name, call, settlements: parseInput(singleWorkSchema, request, 'request').settlements };
    },
    canJoin: (run, next) =>
      run[0].group === next.group && settlementsIn(run) + next.settlements.length <= limits.leasedJobs,
    serve: (identity, run) => workForAll(queues, identity, run, sender),
  };
  return { responses: await respondToEach(options, route, requests) };
}

/**
 * Settles the jobs of several workers, and leases one job per worker, as far as the jobs fit into one response. The
 * remaining workers ask again.
 */
async function workForAll(
  queues: WorkerRequests,
  identity: Identity,
  run: Run<SingleWork>,
  sender: Omit<Sender, 'calls'>,
): Promise<RequestOutcome[]> {
  const [{ group }] = run;
  requireGroupAccess(identity, group, await queues.topicsOf(group));
  const settlements = run.flatMap((work) => work.settlements);
  const calls = run.flatMap(({ call }) => call ?? []);
  const wait = { count: run.length, waitMs: 0, calls, ...sender };
  const { results, jobs, lostCall } = await workFor(queues, identity, group, { settlements }, wait);
  let end = 0;
  return run.map(({ settlements: { length }, call }, i) => {
    end += length;
    const body = { results: results.slice(end - length, end), jobs: jobs.slice(i, i + 1) };
    return { status: 200, body: lostCall === undefined ? body : { ...body, lostCall: call ?? lostCall } };
  });
}

function settlementsIn(run: Run<SingleWork>): number {
  return run.reduce((sum, { settlements }) => sum + settlements.length, 0);
}
