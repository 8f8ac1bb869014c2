import { LRUCache } from 'lru-cache';
import { consistencyHeader } from '../../../contracts/headers.ts';
import { definedOnly } from '../../../contracts/input/defined-only.ts';
import type { PublishIfOrder, PublishIfResponse } from '../../../contracts/messages/publish-if.ts';
import type { Operation } from '../../../contracts/operation.ts';
import { type OperationName, operations, type RequestOf, type ResponseOf } from '../../../contracts/operations.ts';
import { leaseCallHeader, type WorkResponse } from '../../../contracts/queues/queue-api.ts';
import { toHex } from '../../../encoding/bytes.ts';
import { GrapevineError } from '../../../errors/grapevine-error.ts';
import { NodeFailure } from '../../../node-calls/node-failure.ts';
import { pause } from '../../../resilience/pause.ts';
import type { Caller } from '../caller.ts';
import type { CallOptions } from '../nodes/call.ts';
import { type CallResponse, type ClusterCalls, fairTimeMs } from '../nodes/cluster-calls.ts';
import { LostLeases } from './lost-leases.ts';
import { OwnerRoutes } from './owner-routes.ts';

/** Groups whose owners are remembered, about 200 bytes each. Others cost one more request. */
const maxOwners = 10_000;
/** Time between two attempts to find the new owner after the last one has stopped, in milliseconds. */
const searchMs = 250;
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
 * the new one within their timeout. Errors are those of `ClusterClient`, and `NO_QUORUM` if the nodes that can be
 * reached may not deliver.
 */
export class QueueCalls {
  readonly #calls: ClusterCalls;
  readonly #routes: OwnerRoutes;
  /** The names of nodes by group. */
  readonly #owners = new LRUCache<string, string>({ max: maxOwners });
  readonly #lost = new LostLeases((caller, group, calls) =>
    this.#search(caller, group, 'abandon', { group, calls: [...calls] }),
  );

  constructor(calls: ClusterCalls) {
    this.#calls = calls;
    this.#routes = new OwnerRoutes(calls);
  }

  /** Calls any node that has work queues. */
  async callAny<Name extends OperationName>(
    caller: Caller,
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ResponseOf<Name>> {
    const avoid = new Set<string>();
    for (;;) {
      const { node, body } = await this.#calls.call(caller, name, request, { avoid });
      if (!(body instanceof GrapevineError)) return body;
      this.#avoid(avoid, node);
    }
  }

  /** Calls the owner of the group that has the name of the message's topic. */
  async publishIf(
    caller: Caller,
    { consistency, ...request }: PublishIfOrder,
  ): Promise<CallResponse<PublishIfResponse>> {
    const { topic } = request.message;
    const options = consistency === undefined ? {} : { headers: { [consistencyHeader]: consistency } };
    try {
      return await this.#search(caller, topic, 'publishIf', request, options);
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
      // instead of the one that the worker chose.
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
      const { body } = await this.#search(caller, group, name, request, leases ? { beginAttempt, workGroup } : {});
      const lostCall = name === 'work' ? (body as unknown as WorkResponse).lostCall : undefined;
      if (lostCall !== undefined) reported = this.#lost.report(caller, group, lostCall);
      return body;
    } catch (error) {
      throw namingGroup(error, group);
    } finally {
      if (reported !== undefined && caller.signal?.aborted === true) {
        await Promise.race([reported, pause(reportMs, undefined)]);
      }
    }
  }

  /** Follows the nodes' hints to the owner. The search takes a part of the time for which a request waits for jobs. */
  async #search<Name extends OperationName>(
    caller: Caller,
    group: string,
    name: Name,
    request: RequestOf<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<ResponseOf<Name>>> {
    const { clock, requestTimeoutMs } = this.#calls;
    const { waitMs = 0 } = request as unknown as GroupRequest;
    const { addedIn }: Operation = operations[name];
    const waitEndMs = clock.monotonicMs() + waitMs;
    const deadlineMs = Math.min(waitEndMs + requestTimeoutMs, caller.deadlineMs ?? Number.POSITIVE_INFINITY);
    /** Nodes that do not know the operation: their work queues are off, or they run an earlier release. */
    const avoid = new Set<string>();
    /** Names of the nodes that were called as the owner. */
    const asked = new Set<string>();
    for (;;) {
      const owner = this.#owners.get(group);
      const leftMs = Math.max(0, Math.round(waitEndMs - clock.monotonicMs()));
      const sent = waitMs === 0 ? request : { ...(request as object), waitMs: leftMs };
      const target: CallOptions = owner === undefined ? { ...options, avoid } : this.#routes.to(owner, avoid, options);
      const isDirect = owner !== undefined && target.node === owner;
      const isHurried = deadlineMs - clock.monotonicMs() < fairTimeMs;
      try {
        const response = await this.#calls.call({ ...caller, deadlineMs }, name, sent as RequestOf<Name>, target);
        const { node, status, body } = response;
        if (!(body instanceof GrapevineError)) return { node, status, body };
        this.#owners.delete(group);
        const isLastChoice = isDirect || !this.#calls.hasOthers(new Set([...avoid, node]));
        if (addedIn !== undefined && isLastChoice) break;
        this.#avoid(avoid, node);
      } catch (error) {
        if (isDirect && !isHurried) this.#routes.failed(owner, error);
        const next = ownerIn(error);
        const isGone = owner !== undefined && next === undefined && isUnreachable(error);
        if (next === undefined && !isGone) throw error;
        this.#owners.set(group, next);
        if (owner !== undefined) asked.add(owner);
        // The other nodes name the last owner until they notice that it has stopped. Nodes that disagree name each
        // other.
        const pauseMs = next === undefined || asked.has(next) ? searchMs : 0;
        const isLate = clock.monotonicMs() + pauseMs >= deadlineMs || caller.signal?.aborted === true;
        if (isLate) throw next === undefined ? error : stillChanging(group);
        if (pauseMs > 0) await pause(pauseMs, caller.signal);
      }
    }
    throw new GrapevineError('NOT_FOUND', `This needs release ${addedIn} on the node that owns the group ${group}.`);
  }

  /** Adds a node without work queues to `avoid`. Throws `NO_QUORUM` if no other node is left. */
  #avoid(avoid: Set<string>, node: string): void {
    avoid.add(node);
    if (!this.#calls.hasOthers(avoid)) throw new GrapevineError('NO_QUORUM', noQueues);
  }
}

/** A write can wait for an owner, and `NOT_FOUND` would seem to be about its key. */
function noConditions(topic: string): GrapevineError {
  const detail = `Conditional publishes need node.queues.voters, so that a node owns ${topic}.`;
  return new GrapevineError('UNAVAILABLE', detail, { retryAfterSeconds: 1 });
}

/** Adds the group to an error with a 5xx status. That also tells gateways that the failure affects only this group. */
function namingGroup(error: unknown, group: string): unknown {
  if (!(error instanceof GrapevineError) || error.status < 500) return error;
  const { code, message, retryAfterSeconds, extensions, cause } = error;
  return new GrapevineError(code, message, {
    ...definedOnly({ retryAfterSeconds }),
    extensions: { ...extensions, group },
    cause,
  });
}

/** Whether a node may have leased jobs for an attempt that ended with this error. */
function mayHaveLeased(error: unknown): boolean {
  if (error instanceof GrapevineError) return error.status >= 500;
  return !(error instanceof NodeFailure && error.kind === 'refused');
}

function stillChanging(group: string): GrapevineError {
  return new GrapevineError('UNAVAILABLE', `Another node is taking over ${group}.`, { retryAfterSeconds: 1 });
}

/** The name of the owner, if another node than the one that was asked owns the group. */
function ownerIn(error: unknown): string | undefined {
  if (!(error instanceof GrapevineError) || error.code !== 'NOT_OWNER') return undefined;
  const { owner } = error.extensions;
  return typeof owner === 'string' ? owner : undefined;
}

/**
 * Whether a node may have stopped, been renamed or been cut off, so that another one has its groups. An error that
 * names a `topic` would be the same at every node.
 */
function isUnreachable(error: unknown): boolean {
  return error instanceof GrapevineError && unreachable.has(error.code) && !('topic' in error.extensions);
}

/** `NOT_FOUND`: no node has this name any more. */
const unreachable: ReadonlySet<string> = new Set([
  'UNAVAILABLE',
  'UPSTREAM_TIMEOUT',
  'UPSTREAM_FAILED',
  'NOT_FOUND',
  'NO_QUORUM',
  'INTERNAL_AUTH_FAILED',
]);
