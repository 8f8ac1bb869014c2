import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import type { PublishIfOrder, PublishIfResponse } from '@grapevine/shared/contracts/messages/publish-if.ts';
import type { Operation } from '@grapevine/shared/contracts/operation.ts';
import {
  type OperationName,
  operations,
  type RequestOf,
  type ResponseOf,
} from '@grapevine/shared/contracts/operations.ts';
import { leaseCallHeader, type WorkResponse } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Caller } from '../caller.ts';
import type { CallOptions, CallResponse } from '../nodes/call.ts';
import type { ClusterCalls } from '../nodes/cluster-calls.ts';
import { LostLeases } from './lost-leases.ts';

/**
 * How long a cancelled request for jobs waits until the owner has been told to take its jobs back, in milliseconds. The
 * request waits because this process may be about to end, and the report would then be lost.
 */
const reportMs = 1_000;
const noQueues = 'None of the nodes has work queues.';

/**
 * The members of requests for a group that decide how they are sent. Only requests for jobs have `count` and `waitMs`.
 */
interface GroupRequest {
  readonly group: string;
  readonly count?: number | undefined;
  readonly waitMs?: number | undefined;
  readonly settlements?: readonly { readonly result?: string | undefined; readonly stack?: string | undefined }[];
}

/**
 * Calls the owners of work queues. Any node names the owner of a group. While a group changes its owner, calls wait for
 * the new owner within their timeout. Throws the errors of `ClusterClient`, and `NO_QUORUM` if the nodes that can be
 * reached may not deliver.
 */
export class QueueCalls {
  readonly #calls: ClusterCalls;
  readonly #lost: LostLeases;

  constructor(calls: ClusterCalls) {
    this.#calls = calls;
    this.#lost = new LostLeases(calls.clock, (caller, group, lost) =>
      this.call(caller, group, 'abandon', { group, calls: [...lost] }),
    );
  }

  /** Calls the owner of the group that has the name of the message's topic. */
  async publishIf(
    caller: Caller,
    { consistency, ...request }: PublishIfOrder,
  ): Promise<CallResponse<PublishIfResponse>> {
    const { topic } = request.message;
    const options = consistency === undefined ? {} : { headers: { [consistencyHeader]: consistency } };
    try {
      return await this.call(caller, topic, 'publishIf', request, options);
    } catch (error) {
      const isUnknown = error instanceof GrapevineError && (error.code === 'NOT_FOUND' || error.message === noQueues);
      throw namingGroup(isUnknown ? noConditions(topic) : error, topic);
    }
  }

  /**
   * Calls the owner of the request's group. If the outcome of an attempt to lease jobs is unknown, the owner is told to
   * take back the jobs of that attempt.
   */
  async callOwner<Name extends OperationName>(
    caller: Caller,
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ResponseOf<Name>> {
    const operation: Operation = operations[name];
    const { group, count = 1, waitMs = 0, settlements = [] } = request as unknown as GroupRequest;
    let reported: Promise<void> | undefined;
    const beginAttempt = () => {
      // The owner gives no jobs to a call id that was reported as lost. So after a report, attempts use a new id
      // instead of the id that the worker chose.
      const call = (reported === undefined ? caller.leaseCall : undefined) ?? toHex(this.#calls.random.bytes(8));
      const failed = (error: unknown): void => {
        if (mayHaveLeased(error)) reported = this.#lost.report(caller, group, call);
      };
      return { headers: { [leaseCallHeader]: call }, failed };
    };
    const leases = operation.method === 'POST' && operation.waits === 'forJobs';
    // Results and stacks can be too large for a shared request.
    const isLarge = settlements.some(({ result, stack }) => result !== undefined || stack !== undefined);
    const workGroup = name === 'work' && count === 1 && waitMs === 0 && !isLarge ? group : undefined;
    try {
      const { body } = await this.call(caller, group, name, request, leases ? { beginAttempt, workGroup } : {});
      const lostCall = name === 'work' ? (body as unknown as WorkResponse).lostCall : undefined;
      if (lostCall !== undefined) reported = this.#lost.report(caller, group, lostCall);
      return body;
    } catch (error) {
      throw namingGroup(error, group);
    } finally {
      if (reported !== undefined && caller.signal?.aborted === true) {
        await Promise.race([reported, pause(reportMs, undefined, this.#calls.clock)]);
      }
    }
  }

  /** Calls the owner of `group`, or without a group any node that has work queues. */
  async call<Name extends OperationName>(
    caller: Caller,
    group: string | undefined,
    name: Name,
    request: RequestOf<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<ResponseOf<Name>>> {
    const { node, status, body } = await this.#calls.call(caller, name, request, { ...options, ownerOf: group });
    if (!(body instanceof GrapevineError)) return { node, status, body };
    // The nodes do not know the operation, so their work queues are off.
    throw new GrapevineError('NO_QUORUM', noQueues);
  }
}

/**
 * The error for a conditional publish while work queues are off. Its code is `UNAVAILABLE`: a write can be retried
 * until there is an owner, and `NOT_FOUND` would seem to be about the message's key.
 */
function noConditions(topic: string): GrapevineError {
  const detail = `Conditional publishes need node.queues.voters, so that a node owns ${topic}.`;
  return new GrapevineError('UNAVAILABLE', detail, { retryAfterSeconds: 1 });
}

/** Adds the group to an error with a 5xx status. That also tells gateways that the failure affects only this group. */
function namingGroup(error: unknown, group: string): unknown {
  if (!(error instanceof GrapevineError) || error.status < 500) return error;
  const { code, message, retryAfterSeconds, extensions, cause } = error;
  return new GrapevineError(code, message, { retryAfterSeconds, extensions: { ...extensions, group }, cause });
}

/** Whether a node may have leased jobs for an attempt that ended with this error. */
function mayHaveLeased(error: unknown): boolean {
  if (error instanceof GrapevineError) return error.status >= 500;
  return !(error instanceof NodeFailure && error.kind === 'refused');
}
