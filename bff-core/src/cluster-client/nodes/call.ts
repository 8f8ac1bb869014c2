import { type EncodedRequest, encodeRequest } from '@grapevine/shared/contracts/encode-request.ts';
import { defaultTimeoutMs } from '@grapevine/shared/contracts/messages/publish.ts';
import type { Command, Operation } from '@grapevine/shared/contracts/operation.ts';
import { type OperationName, operations, type RequestOf } from '@grapevine/shared/contracts/operations.ts';
import type { z } from 'zod';

/**
 * How many more nodes to ask if the first node does not have what a call needs. Two are enough for messages: a new
 * message reaches all nodes within a gossip round, and all replicas are equal. For work queues all nodes are asked,
 * because queues can be turned off at any number of nodes.
 */
const additionalNodes: Partial<Record<Operation['node'], number>> = {
  withData: 2,
  lastWriterWithData: 2,
  withQueues: Infinity,
  owner: Infinity,
};

/** Options for sending a call, in addition to what the table of operations defines. */
export interface CallOptions {
  /** Headers in addition to the headers of every call. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Called before each attempt. Returns headers for this attempt only, and a function to call if the attempt fails. */
  readonly beginAttempt?: () => { readonly headers: Readonly<Record<string, string>>; failed(error: unknown): void };
  /** Milliseconds that the node may wait before it responds, in place of the wait that the operation defines. */
  readonly waitsMs?: number;
  /** Calls only the node with this name. */
  readonly node?: string | undefined;
  /** Calls the owner of this group. */
  readonly ownerOf?: string | undefined;
  /** How many more nodes to ask after `NOT_FOUND`, or after a response that `rest` finds incomplete. */
  readonly further?: number;
  /**
   * Takes each response. Returns the changes to the request that ask the next node for what is still missing; undefined
   * if the response is complete.
   */
  rest?(body: unknown): object | undefined;
  /** Base URL of the node to call if that node is available. */
  readonly prefers?: string | undefined;
  /** Calls with the same `affinity` go to the same node while that node is available. */
  readonly affinity?: string | undefined;
  /** Whether the call ignores its `affinity` if the node of that affinity fails far more calls than the other nodes. */
  readonly isLoose?: boolean;
  /**
   * Publishes of the same group can share a request. The publishes of a group should take about equally long, because
   * they get their responses together. There may be only a few groups, because nodes have one queue per group.
   */
  readonly group?: string;
  /**
   * The group of a work queue, if the request settles jobs and leases at most one without waiting for it. Such requests
   * of several workers can be sent in one batch.
   */
  readonly workGroup?: string | undefined;
}

/** The properties of a call by which its node is chosen. */
export interface Choice extends Pick<CallOptions, 'affinity' | 'isLoose' | 'prefers'> {
  readonly operation?: string;
}

export interface CallResponse<Body> {
  /** Base URL of the node that responded. */
  readonly node: string;
  readonly status: number;
  readonly body: Body;
}

/** A request for nodes, with the rules for its attempts. */
export interface Call extends EncodedRequest, CallOptions {
  readonly operation: OperationName;
  readonly response: z.ZodType | undefined;
  /** Whether the call may be sent again if its outcome is unknown. */
  readonly repeatable: boolean;
  /** Milliseconds that the node may wait before it responds, in addition to the timeout of every call. */
  readonly waitsMs: number;
  /**
   * Whether the node waits for something that may not happen, such as the next job. The duration then says nothing
   * about the node.
   */
  readonly isLongPoll: boolean;
  /**
   * Whether the call ends as soon as its node hangs, if there are other nodes. Repeatable calls that can wait always
   * end then.
   */
  readonly endsIfHung: boolean;
}

/** The members of a request that decide whether its operation is `repeatable`, and how long it `waits`. */
export interface CallTerms {
  readonly messages?: readonly { readonly idempotencyKey?: string | undefined }[];
  readonly acks?: number | undefined;
  readonly timeoutMs?: number | undefined;
  readonly waitMs?: number | undefined;
}

export function callOf<Name extends OperationName>(name: Name, request: RequestOf<Name>, options?: CallOptions): Call {
  const operation: Operation = operations[name];
  const { repeatable = true, waits }: Partial<Command> = operation.method === 'POST' ? operation : {};
  const terms = request as CallTerms;
  const waitsMs = waitOf(waits, terms);
  return {
    operation: name,
    response: operation.response,
    further: options?.node === undefined ? (additionalNodes[operation.node] ?? 0) : 0,
    repeatable: repeatable === 'withKeys' ? hasAllKeys(terms) : repeatable !== false,
    waitsMs,
    isLongPoll: (waits === 'forJobs' || waits === 'forNews') && waitsMs > 0,
    // Another node replaces a hung owner long before the call's time is up.
    endsIfHung: operation.node === 'owner' && repeatable === true,
    ...encodeRequest(name, request),
    ...options,
  };
}

export function hasAllKeys({ messages = [] }: CallTerms): boolean {
  return messages.every(({ idempotencyKey }) => idempotencyKey !== undefined);
}

function waitOf(waits: Command['waits'], { acks = 1, timeoutMs = defaultTimeoutMs, waitMs = 0 }: CallTerms): number {
  if (waits === 'forJobs' || waits === 'forNews') return waitMs;
  // A write with one ack does not wait for other nodes, except for the short pauses of an import.
  if (waits === 'forAcks') return acks > 1 ? timeoutMs : 0;
  return waits ?? 0;
}
