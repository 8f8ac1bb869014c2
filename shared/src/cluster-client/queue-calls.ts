import { z } from 'zod';
import {
  type ExtendResponse,
  extendResponseSchema,
  type GroupList,
  type GroupReport,
  type GroupSettings,
  groupListSchema,
  groupReportSchema,
  type LeaseRequestInput,
  type LeaseResponse,
  type ListPart,
  leaseCallHeader,
  leaseResponseSchema,
  type ReplayRequest,
  type SettleRequestInput,
  type SettleResponse,
  settleResponseSchema,
  type WorkRequestInput,
  type WorkResponse,
  workResponseSchema,
} from '../contracts/queue-api.ts';
import { topicSegment } from '../contracts/topic-name.ts';
import { definedOnly } from '../defined-only.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { toHex } from '../log/bytes.ts';
import type { Caller } from './caller.ts';
import type { Call, ClusterCalls } from './cluster-calls.ts';
import { LostLeases } from './lost-leases.ts';
import { NodeFailure } from './node-failure.ts';
import { pause } from './pause.ts';

/** Groups whose owners are remembered, about 200 bytes each. Others cost one more request. */
const maxOwners = 10_000;
/** Time between two attempts to find the new owner after the last one has stopped, in milliseconds. */
const searchMs = 250;
/** How long a cancelled request for jobs waits until the owner knows of that, in milliseconds. This process may be about to end. */
const reportMs = 1_000;

/**
 * Calls the owners of work queues. Any node names the owner of a group. While a group changes its owner, calls wait for the new one within
 * their usual time. Errors are those of `ClusterClient`, and `NO_QUORUM` if the nodes that can be reached may not deliver.
 */
export class QueueCalls {
  readonly #calls: ClusterCalls;
  /** The names of nodes by group. */
  readonly #owners = new Map<string, string>();
  /** An owner of release 0.2.0 does not know the request. Its jobs return when their leases end. */
  readonly #lost = new LostLeases((caller, group, calls) =>
    this.#callOwner(caller, group, z.object({}), () => postTo(group, '/abandon', { calls }), {}),
  );

  constructor(calls: ClusterCalls) {
    this.#calls = calls;
  }

  /** Returns jobs as soon as there are any, and none after `waitMs`. */
  lease(caller: Caller, group: string, request: LeaseRequestInput): Promise<LeaseResponse> {
    return this.#leasing(caller, group, leaseResponseSchema, this.#waiting(group, '/lease', request));
  }

  /** Reports what became of jobs, and returns the next ones like `lease`. */
  work(caller: Caller, group: string, request: WorkRequestInput): Promise<WorkResponse> {
    const { count = 1, waitMs = 0 } = request;
    const workGroup = count === 1 && waitMs === 0 ? group : undefined;
    const callNow = this.#waiting(group, '/work', request);
    return this.#leasing(caller, group, workResponseSchema, () => ({ ...callNow(), workGroup }));
  }

  /** Reports what became of jobs. Repeating it is harmless. */
  settle(caller: Caller, group: string, request: SettleRequestInput): Promise<SettleResponse> {
    return this.#call(caller, group, settleResponseSchema, () => postTo(group, '/settle', request));
  }

  extend(caller: Caller, group: string, receipts: readonly string[]): Promise<ExtendResponse> {
    return this.#call(caller, group, extendResponseSchema, () => postTo(group, '/extend', { receipts }));
  }

  async define(caller: Caller, group: string, settings: GroupSettings): Promise<void> {
    await this.#call(caller, group, z.object({}), () => postTo(group, '', settings));
  }

  /** Ends a group. Until it is defined again, other calls throw `NO_GROUP`. */
  async remove(caller: Caller, group: string): Promise<void> {
    await this.#call(caller, group, z.object({}), () => postTo(group, '/remove', {}));
  }

  /** Delivers messages once more. */
  async replay(caller: Caller, group: string, request: ReplayRequest): Promise<void> {
    // If a node has only paused, a second replay would undo the work that follows the first.
    await this.#call(caller, group, z.object({}), () => ({ ...postTo(group, '/replay', request), endsIfHung: false }));
  }

  /** Returns the state of a group and a page of its unsettled messages. */
  inspect(caller: Caller, group: string, part: ListPart): Promise<GroupReport> {
    const path = `/v1/queues/${topicSegment(group)}?${queryOf(part)}`;
    return this.#call(caller, group, groupReportSchema, () => ({ method: 'GET', path }));
  }

  /** Returns the groups that the caller may use. */
  async list(caller: Caller, part: ListPart): Promise<GroupList> {
    const avoid = new Set<string>();
    for (;;) {
      const target: Call = { method: 'GET', path: `/v1/queues?${queryOf(part)}`, avoid };
      const { node, body } = await this.#calls.find(caller, groupListSchema, target);
      if (body !== undefined) return body;
      this.#avoid(avoid, node);
    }
  }

  /** The search for the owner takes a part of the time. */
  #waiting(group: string, action: string, { waitMs = 0, ...request }: LeaseRequestInput): () => Call {
    const { clock } = this.#calls;
    const endMs = clock.monotonicMs() + waitMs;
    return () => {
      const leftMs = Math.max(0, Math.round(endMs - clock.monotonicMs()));
      return { ...postTo(group, action, { ...request, waitMs: leftMs }), waitsMs: leftMs, isLongPoll: leftMs > 0 };
    };
  }

  /** Like `#call`, for requests that lease jobs. The owner takes back those of each attempt whose outcome is unknown. */
  async #leasing<Schema extends z.ZodType>(
    caller: Caller,
    group: string,
    schema: Schema,
    callNow: () => Call,
  ): Promise<z.output<Schema>> {
    let reported: Promise<void> | undefined;
    const beginAttempt = () => {
      const call = toHex(this.#calls.random.bytes(8));
      const failed = (error: unknown): void => {
        if (mayHaveLeased(error)) reported = this.#lost.report(caller, group, call);
      };
      return { headers: { [leaseCallHeader]: call }, failed };
    };
    try {
      return await this.#call(caller, group, schema, () => ({ ...callNow(), beginAttempt }));
    } finally {
      if (reported !== undefined && caller.signal?.aborted === true) {
        await Promise.race([reported, pause(reportMs, undefined)]);
      }
    }
  }

  /** Errors name the group, which also tells gateways that they affect nothing else. */
  async #call<Schema extends z.ZodType>(
    caller: Caller,
    group: string,
    schema: Schema,
    callNow: () => Call,
  ): Promise<z.output<Schema>> {
    try {
      return await this.#callOwner(caller, group, schema, callNow);
    } catch (error) {
      if (!(error instanceof GrapevineError) || error.status < 500) throw error;
      const { code, message, retryAfterSeconds, extensions, cause } = error;
      throw new GrapevineError(code, message, {
        ...definedOnly({ retryAfterSeconds }),
        extensions: { ...extensions, group },
        cause,
      });
    }
  }

  /** `ifUnknown`: the result if the owner does not know the request. */
  async #callOwner<Schema extends z.ZodType>(
    caller: Caller,
    group: string,
    schema: Schema,
    callNow: () => Call,
    ifUnknown?: z.output<Schema>,
  ): Promise<z.output<Schema>> {
    const { clock, requestTimeoutMs } = this.#calls;
    const usualMs = clock.monotonicMs() + requestTimeoutMs + (callNow().waitsMs ?? 0);
    const deadlineMs = Math.min(usualMs, caller.deadlineMs ?? usualMs);
    /** Nodes without work queues: they run an earlier release, or are configured differently. */
    const avoid = new Set<string>();
    let lastAsked: string | undefined;
    for (;;) {
      const owner = this.#owners.get(group);
      try {
        // Another node replaces a hung owner long before the call's time is up.
        const target = { endsIfHung: true, ...callNow(), ...(owner === undefined ? { avoid } : { node: owner }) };
        const { node, body } = await this.#calls.find({ ...caller, deadlineMs }, schema, target);
        if (body !== undefined) return body;
        const isOwner = owner !== undefined || !this.#calls.hasOthers(new Set([...avoid, node]));
        if (isOwner && ifUnknown !== undefined) return ifUnknown;
        this.#owners.delete(group);
        this.#avoid(avoid, node);
      } catch (error) {
        const next = ownerIn(error);
        const isGone = owner !== undefined && next === undefined && isUnreachable(error);
        const isLate = clock.monotonicMs() + searchMs >= deadlineMs || caller.signal?.aborted === true;
        if (next === undefined && !isGone) throw error;
        this.#remember(group, next);
        if (isLate) throw next === undefined ? error : stillChanging(group);
        // The other nodes name the last owner until they notice that it has stopped.
        if (isGone || next === lastAsked) await pause(searchMs, caller.signal);
        lastAsked = next ?? owner;
      }
    }
  }

  /** Looks for another node than one without work queues. */
  #avoid(avoid: Set<string>, node: string): void {
    avoid.add(node);
    if (!this.#calls.hasOthers(avoid)) throw new GrapevineError('NO_QUORUM', 'None of the nodes has work queues.');
  }

  #remember(group: string, owner: string | undefined): void {
    if (this.#owners.size >= maxOwners) this.#owners.clear();
    if (owner === undefined) this.#owners.delete(group);
    else this.#owners.set(group, owner);
  }
}

function queryOf({ limit, after }: ListPart): string {
  return new URLSearchParams({ limit: String(limit), ...(after === undefined ? {} : { after }) }).toString();
}

function postTo(group: string, action: string, request: object): Call {
  return {
    method: 'POST',
    path: `/v1/queues/${topicSegment(group)}${action}`,
    body: JSON.stringify(request),
    repeatable: true,
  };
}

/** Whether a node may have leased jobs for an attempt that ended with this error. */
function mayHaveLeased(error: unknown): boolean {
  if (error instanceof GrapevineError) return error.status >= 500;
  return !(error instanceof NodeFailure && error.kind === 'refused');
}

function stillChanging(group: string): GrapevineError {
  return new GrapevineError('UNAVAILABLE', `The group ${group} is moving to another node.`, { retryAfterSeconds: 1 });
}

/** The name of the owner, if another node than the one that was asked owns the group. */
function ownerIn(error: unknown): string | undefined {
  if (!(error instanceof GrapevineError) || error.code !== 'NOT_OWNER') return undefined;
  const { owner } = error.extensions;
  return typeof owner === 'string' ? owner : undefined;
}

/** Whether a node may have stopped, been renamed or been cut off, so that another one has its groups. */
function isUnreachable(error: unknown): boolean {
  return error instanceof GrapevineError && unreachable.has(error.code);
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
