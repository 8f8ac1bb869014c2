import { forwardHeader } from '@grapevine/shared/contracts/headers.ts';
import type { OperationName, RequestOf } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { NodeBusy, NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Caller } from '../caller.ts';
import { type Call, type CallOptions, type CallResponse, callOf } from './call.ts';
import type { KnownNode } from './known-node.ts';
import type { NodeDirectory } from './node-directory.ts';
import {
  afterUnknownOutcome,
  failureAsError,
  isPushback,
  mayHaveMoved,
  mayRetryElsewhere,
  ownerIn,
} from './responses.ts';

/** Attempts in a row that may fail. More attempts rarely help, and put more load on the remaining nodes. */
const maxFailures = 4;
/**
 * If no node can be reached, all nodes are tried once more after this many milliseconds, ±50 %: a node that is
 * restarting or a busy machine often accepts the call then.
 */
const retryAfterMs = 250;
/** Time between two attempts to find the new owner after the last one has stopped, in milliseconds. */
const takeoverMs = 250;
/**
 * A timeout counts against a node only if the caller's deadline left the node this many milliseconds. Otherwise one
 * client could choose very short deadlines, and make the calls of all other clients avoid a healthy node.
 */
const fairTimeMs = 1_000;

export interface Attempt {
  readonly node: KnownNode;
  readonly call: Call;
  readonly timeoutMs: number;
  /** Whether so little time is left that a timeout says nothing about the node. */
  readonly isHurried: boolean;
}

export type Failure = NodeFailure | GrapevineError;

/** What an outcome means for the call. `done` has its result. */
export type Step =
  | { readonly next: 'done'; readonly result: CallResponse<unknown> | GrapevineError }
  | { readonly next: 'another node' | 'this owner' }
  | { readonly next: 'wait'; readonly ms: number };

interface SearchParts {
  readonly nodes: NodeDirectory;
  readonly clock: Clock;
  readonly random: Random;
  readonly requestTimeoutMs: number;
}

/**
 * A round is a series of attempts to get one response. A round also ends with a response that redirects the call, to
 * other nodes or to an owner.
 */
interface Round {
  readonly call: Call;
  /** The owner that the round calls, directly or through `call.node`. */
  readonly owner: string | undefined;
  /** The base URLs that the round does not try again. */
  readonly tried: Set<string>;
  /** The nodes that have failed, once per failure. */
  readonly failed: KnownNode[];
  /** The failure that tells the caller most so far; see `moreUseful`. */
  failure: Failure | undefined;
  readonly hasWaited: boolean;
}

/** Decides where one call goes next and when it ends, within one deadline. This class neither sends nor waits. */
export class Search<Name extends OperationName> {
  readonly #parts: SearchParts;
  readonly #caller: Caller;
  readonly #waitEndMs: number;
  readonly #deadlineMs: number;
  /** The base URLs of the nodes that have responded, but do not have the data or the operation. */
  readonly #withoutData = new Set<string>();
  /** The names of the nodes that were called as the owner. */
  readonly #owners: string[] = [];
  readonly #callWith: (changes: object) => Call;
  #call: Call;
  #current: Round | undefined;
  #rounds = 0;
  /** Whether the call is a command that an earlier attempt may have executed. */
  #mayHaveRun = false;

  constructor(parts: SearchParts, caller: Caller, name: Name, request: RequestOf<Name>, options?: CallOptions) {
    this.#parts = parts;
    this.#caller = caller;
    this.#callWith = (changes) => callOf(name, { ...(request as object), ...changes } as RequestOf<Name>, options);
    this.#call = callOf(name, request, options);
    this.#waitEndMs = parts.clock.monotonicMs() + this.#call.waitsMs;
    this.#deadlineMs = Math.min(this.#waitEndMs + parts.requestTimeoutMs, caller.deadlineMs ?? Infinity);
  }

  /** Whether the next attempt needs a node of which this process has not heard. */
  get needsUnknownNode(): boolean {
    const { node } = this.#round.call;
    return node !== undefined && this.#parts.nodes.byName(node) === undefined;
  }

  /** Returns the next attempt; undefined if no node or no time is left for this round. */
  attempt(): Attempt | undefined {
    const { nodes } = this.#parts;
    const { call, tried, failed } = this.#round;
    const leftMs = this.#leftMs;
    if (failed.length === maxFailures || leftMs <= 0) return undefined;
    const node = call.node === undefined ? nodes.choose(this.#spent, call) : nodes.byName(call.node);
    if (node === undefined || tried.has(node.url)) return undefined;
    tried.add(node.url);
    const mayTryOthers = call.repeatable && call.node === undefined && failed.length + 1 < maxFailures;
    // An attempt leaves half of the remaining time unused, so that another node can be tried if this node hangs.
    const spareMs = mayTryOthers && nodes.hasOthers(this.#spent) ? Math.max(0, leftMs - call.waitsMs) / 2 : 0;
    // A timeout is not held against the node if the caller may have caused the lack of time: by a short deadline, or by
    // a request that made earlier rounds wait until little time was left.
    const isHurried = leftMs < fairTimeMs && (this.#deadlineMs === this.#caller.deadlineMs || this.#rounds > 1);
    return { node, call, timeoutMs: leftMs - spareMs, isHurried };
  }

  after(attempt: Attempt, outcome: CallResponse<unknown> | Failure): Step {
    return outcome instanceof Error ? this.#failed(attempt, outcome) : this.#responded(outcome);
  }

  /** Must be called if `attempt` has returned undefined. */
  exhausted(): Step {
    const round = this.#round;
    if (this.needsUnknownNode) return this.#endRound(this.#parts.nodes.noSuchNode(round.call.node));
    if (this.#leftMs <= 0) round.failure ??= new NodeFailure('timeout', 'no time was left for an attempt');
    const { failure } = round;
    const isUnreached = failure === undefined || (failure instanceof NodeFailure && failure.kind === 'refused');
    if (!isUnreached || failure instanceof NodeBusy || round.hasWaited) return this.#endRound(failure);
    const ms = retryAfterMs * (0.5 + this.#parts.random.float());
    if (ms >= this.#leftMs) return this.#endRound(failure);
    this.#current = { ...round, tried: new Set(), failed: [], hasWaited: true };
    return { next: 'wait', ms };
  }

  #responded(response: CallResponse<unknown>): Step {
    const { nodes } = this.#parts;
    const { call } = this.#round;
    const { further = 0, ownerOf, rest = allIfNotFound } = call;
    const done = { next: 'done', result: response } as const;
    const missing = rest(response.body);
    if (missing === undefined) return done;
    if (ownerOf !== undefined) nodes.owners.delete(ownerOf);
    if (this.#withoutData.add(response.node).size > further || !nodes.hasOthers(this.#withoutData)) return done;
    this.#call = this.#callWith(missing);
    this.#current = undefined;
    return { next: 'another node' };
  }

  #failed(attempt: Attempt, failure: Failure): Step {
    const { node } = attempt;
    const round = this.#round;
    if (!mayRetryElsewhere(failure, round.call.repeatable)) return this.#endRound(failure);
    this.#mayHaveRun ||= round.call.method === 'POST' && !mayRetryElsewhere(failure, false);
    round.failure = moreUseful(round.failure, failure);
    round.failed.push(node);
    // At another node, a publish could overtake earlier publishes or be stored twice. So load alone does not move a
    // publish to another node.
    if (round.call.operation === 'publish' && isCausedByLoad(failure, attempt)) {
      const otherSpent = this.#spent.difference(new Set([node.url]));
      if (this.#parts.nodes.choose(otherSpent, round.call) === node) return this.#endRound(round.failure);
    }
    // The connection may have been closed while it was idle. The node gets one more attempt if no better node is left.
    const isBroken = failure instanceof NodeFailure && failure.kind === 'broken';
    if (isBroken && round.failed.filter((one) => one === node).length === 1) round.tried.delete(node.url);
    return { next: 'another node' };
  }

  /** A round without a response ends the call, unless the group has another owner or may soon have one. */
  #endRound(failure: Failure | undefined): Step {
    const { nodes } = this.#parts;
    const { call, owner } = this.#round;
    const error = failure instanceof GrapevineError ? failure : failureAsError(failure, call.repeatable, this.#whom);
    const named = ownerIn(error);
    const isMoving = named !== undefined || (owner !== undefined && mayHaveMoved(error));
    if (call.ownerOf === undefined) return this.#failWith(error);
    // Forgets or replaces the remembered owner. That is also needed after other errors: a former owner that is behind
    // or full can refuse every call without ever naming its successor.
    if (isMoving || (mayRetryElsewhere(error, true) && !isPushback(error))) nodes.owners.set(call.ownerOf, named);
    if (!isMoving) return this.#failWith(error);
    this.#current = undefined;
    // Pause if no new owner was named, or if the named owner was already tried. That happens because nodes keep naming
    // a stopped owner until they notice the stop, and because nodes that disagree name each other.
    const ms = named === undefined || this.#owners.includes(named) ? takeoverMs : 0;
    if (ms >= this.#leftMs || this.#caller.signal?.aborted === true) {
      return this.#failWith(named === undefined ? error : stillChanging(call.ownerOf));
    }
    return ms > 0 ? { next: 'wait', ms } : { next: 'this owner' };
  }

  #failWith(error: GrapevineError): Step {
    return { next: 'done', result: this.#mayHaveRun ? afterUnknownOutcome(error) : error };
  }

  /** A round begins only when it is needed, because other calls may find the owner while this call waits. */
  get #round(): Round {
    if (this.#current !== undefined) return this.#current;
    const { ownerOf } = this.#call;
    const owner = ownerOf === undefined ? undefined : this.#parts.nodes.owners.get(ownerOf);
    if (++this.#rounds > 1 && this.#call.isLongPoll) {
      // The time spent searching is subtracted from the wait of the long poll.
      const waitMs = this.#waitEndMs - this.#parts.clock.monotonicMs();
      this.#call = this.#callWith({ waitMs: Math.max(0, Math.round(waitMs)) });
    }
    const call = owner === undefined ? this.#call : this.#to(owner, this.#call);
    this.#current = { call, owner, tried: new Set(), failed: [], failure: undefined, hasWaited: false };
    return this.#current;
  }

  /** Addresses a call to an owner: directly, or through another node while this process cannot reach the owner. */
  #to(owner: string, call: Call): Call {
    this.#owners.push(owner);
    const node = this.#parts.nodes.detourTo(owner, this.#withoutData);
    if (node === undefined) return { ...call, node: owner };
    // Nodes do not forward batches.
    return { ...call, node, workGroup: undefined, headers: { ...call.headers, [forwardHeader]: owner } };
  }

  get #spent(): ReadonlySet<string> {
    return this.#withoutData.size === 0 ? this.#round.tried : this.#withoutData.union(this.#round.tried);
  }

  get #leftMs(): number {
    return this.#deadlineMs - this.#parts.clock.monotonicMs();
  }

  get #whom(): string {
    const { node } = this.#round.call;
    if (node !== undefined) return `the node ${node}`;
    if (this.#withoutData.size === 0) return 'any node of the cluster';
    return 'the other nodes, and those that responded do not have it';
  }
}

const allIfNotFound = (body: unknown): object | undefined => (body instanceof GrapevineError ? {} : undefined);

function isCausedByLoad(failure: Failure, { node, timeoutMs }: Attempt): boolean {
  const isTimeout = failure instanceof NodeFailure && failure.kind === 'timeout';
  return isTimeout ? node.health.wasUnderLoad(timeoutMs) : isPushback(failure);
}

/** Returns the failure that tells the caller more; usually the later one. */
function moreUseful(earlier: Failure | undefined, later: Failure): Failure {
  if (earlier === undefined || later instanceof GrapevineError) return later;
  // An error that a node returned, such as `NOT_YET`, says more than a connection failure.
  if (earlier instanceof GrapevineError) return earlier;
  // `NodeBusy` tells the caller more than a refused connection. But `NodeBusy` must not hide that an earlier request
  // was sent.
  if (later instanceof NodeBusy) return earlier.kind === 'refused' ? later : earlier;
  return earlier instanceof NodeBusy && later.kind === 'refused' ? earlier : later;
}

function stillChanging(group: string): GrapevineError {
  return new GrapevineError('UNAVAILABLE', `Another node is taking over ${group}.`, { retryAfterSeconds: 1 });
}
