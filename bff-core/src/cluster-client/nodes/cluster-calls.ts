import type { Readable } from 'node:stream';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { defaultWaitMs } from '@grapevine/shared/contracts/input/query-parameters.ts';
import type { OperationName, RequestOf, ResponseOf } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import type { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { type ChannelResponse, jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import { NodeBusy, NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { traced } from '@grapevine/shared/telemetry/tracing/current-span.ts';
import { traceparentHeader } from '@grapevine/shared/telemetry/tracing/traceparent.ts';
import type { Logger } from 'pino';
import type { Caller } from '../caller.ts';
import { type CallOptions, type CallResponse, callOf } from './call.ts';
import { checkTimeoutMs } from './hung-node-watch.ts';
import type { KnownNode } from './known-node.ts';
import { type DirectoryOptions, isChosenByCaller, NodeDirectory } from './node-directory.ts';
import { foundIn, isNodesFault, readResponse, refusalOf } from './responses.ts';
import { type Attempt, type Failure, Search } from './search.ts';

/**
 * Shortest time between two log lines about invalid events, in milliseconds: every stream may meet an invalid event ten
 * times a second.
 */
const invalidEventsLogMs = 10_000;

/**
 * Receives the outcome of every attempt at a node, except for long polls that succeeded: `failed` is the node's fault,
 * `refused` the request's, and `busy` means that the request was not sent because the node has too many requests.
 */
export type CallObserver = (attempt: {
  readonly node: string;
  readonly outcome: 'ok' | 'refused' | 'busy' | 'failed';
  readonly ms: number;
}) => void;

export interface CallsOptions extends Omit<DirectoryOptions, 'fetchMembers' | 'signBatch'> {
  /** Name of the service; also the subject with which it fetches the membership. */
  readonly name: string;
  /** Signs identity headers for the audience `node`. */
  readonly signer: IdentitySigner;
  /** Timeout of one call in milliseconds, including retries. A publish may take its own `timeoutMs` in addition. */
  readonly requestTimeoutMs: number;
  /** Receives the outcomes of attempts at nodes, for metrics. */
  readonly onAttempt?: CallObserver;
  readonly logger?: Logger | undefined;
}

/** The name under which a node's health records streams, as if they were an operation. */
export const streams = 'streams';

/** Sends calls to the nodes that their `Search` chooses, and records each outcome in the node's health. */
export class ClusterCalls {
  readonly clock: Clock;
  readonly random: Random;
  readonly requestTimeoutMs: number;
  /** This process as the caller, for calls that it does not make for a client. */
  readonly self: Caller;
  readonly nodes: NodeDirectory;
  readonly #options: CallsOptions;
  #invalidEventLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(options: CallsOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.random = options.random;
    this.requestTimeoutMs = options.requestTimeoutMs;
    this.self = { identity: { subject: options.name, scopes: ['cluster:read'] } };
    const ofBatches = { subject: options.name, scopes: [] };
    const signBatch = (): string => options.signer.sign(ofBatches);
    this.nodes = new NodeDirectory({ ...options, signBatch, fetchMembers: (node) => this.#members(node) });
  }

  /**
   * Calls one node after another until the call is done. The body is the last node's error if that is `NOT_FOUND`.
   * Throws other errors.
   */
  async call<Name extends OperationName>(
    caller: Caller,
    name: Name,
    request: RequestOf<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<ResponseOf<Name> | GrapevineError>> {
    const search = new Search(this, caller, name, request, options);
    const firstRefresh = this.nodes.ready();
    if (firstRefresh !== undefined) await firstRefresh;
    for (;;) {
      if (search.needsUnknownNode) await this.nodes.refresh();
      const attempt = search.attempt();
      const step =
        attempt === undefined ? search.exhausted() : search.after(attempt, await this.#send(caller, attempt));
      if (step.next === 'wait') await pause(step.ms, caller.signal, this.clock);
      if (step.next !== 'done') continue;
      if (step.result instanceof GrapevineError) throw step.result;
      // The operation's schema has decoded the body.
      return step.result as CallResponse<ResponseOf<Name> | GrapevineError>;
    }
  }

  /** Like `open`, at the node with this name. */
  async openAt(caller: Caller, name: string, path: string, signal: AbortSignal): Promise<Readable> {
    await this.nodes.ready();
    if (this.nodes.byName(name) === undefined) await this.nodes.refresh();
    const node = this.nodes.byName(name);
    if (node === undefined) throw this.nodes.noSuchNode(name);
    return this.open(caller, node, path, signal);
  }

  /**
   * Opens a stream. Throws `NodeFailure` or the node's error, because readers of streams change to another node by
   * themselves.
   */
  async open(caller: Caller, node: KnownNode, path: string, signal: AbortSignal): Promise<Readable> {
    try {
      const { status, headers, body, text } = await node.channel.open(path, this.#headers(caller), signal);
      if (status === 200) {
        node.health.succeeded(streams);
        return body;
      }
      throw refusalOf({ status, headers, body: await text().then(jsonOrUndefined, () => undefined) });
    } catch (error) {
      this.#blame(node, error, streams, false);
      throw error;
    }
  }

  logInvalidEvent(error: Error): void {
    if (this.clock.monotonicMs() - this.#invalidEventLoggedMs < invalidEventsLogMs) return;
    this.#invalidEventLoggedMs = this.clock.monotonicMs();
    this.#options.logger?.warn({ problem: error.message }, 'A node sent an invalid event; reconnecting');
  }

  /** Returns the node's response or failure. Throws if the caller has aborted, or has too many long polls. */
  async #send(caller: Caller, attempt: Attempt): Promise<CallResponse<unknown> | Failure> {
    const { node, call, timeoutMs } = attempt;
    const { operation, method, body, workGroup, isLongPoll } = call;
    const path = withShorterWait(call.path, timeoutMs);
    const startedMs = this.clock.monotonicMs();
    using _poll = isLongPoll ? { [Symbol.dispose]: node.longPolls.take(caller.identity.subject) } : undefined;
    // Detecting a hung node helps only if the call can be retried.
    const canWait = call.waitsMs > 0 && call.repeatable;
    const endsIfHung = canWait || (call.endsIfHung && this.nodes.hasOthers(new Set([node.url])));
    using watch = endsIfHung ? node.hangs.watch(caller.signal) : undefined;
    // Workers that wait put no load on the node.
    if (!isLongPoll) node.health.begin(operation);
    const begun = call.beginAttempt?.();
    const isOwnCheck = caller === this.self && operation === 'members';
    const kind = isOwnCheck ? 'check' : isLongPoll ? 'long poll' : undefined;
    const principal = caller.identity.subject;
    try {
      const common = { ...this.#headers(caller), ...call.headers, ...begun?.headers };
      const signal = watch?.signal ?? caller.signal;
      const ask = (traceparent?: string): Promise<ChannelResponse> => {
        const headers = traceparent === undefined ? common : { ...common, [traceparentHeader]: traceparent };
        return node.request(call, { method, path, body, headers, timeoutMs, signal, workGroup, principal, kind });
      };
      // Calls of this process itself, such as requests for the membership, are not part of the client's trace.
      const response =
        caller === this.self ? await ask() : await traced('call a node', 'client', { 'server.address': node.url }, ask);
      const decoded = readResponse(call.response, response);
      const ms = this.clock.monotonicMs() - startedMs;
      // The duration of a write depends on the peers that the write waits for, so the duration says little about this
      // node.
      node.health.succeeded(operation, method === 'GET' ? ms : undefined);
      // Time spent waiting for other nodes says nothing about this node, so it is subtracted. A node of 0.7.0 does not
      // report that time, and shows a wait only by the status 202.
      if (operation === 'publish' && response.status === 201) node.health.published(ms - (response.waitedMs ?? 0));
      if (!isLongPoll) this.#options.onAttempt?.({ node: node.url, outcome: 'ok', ms });
      return { node: node.url, status: response.status, body: decoded };
    } catch (error) {
      begun?.failed(error);
      const ms = this.clock.monotonicMs() - startedMs;
      const isBlamed = this.#judge(attempt, error, ms, isOwnCheck);
      const withoutBlame = error instanceof NodeBusy ? 'busy' : 'refused';
      this.#options.onAttempt?.({ node: node.url, outcome: isBlamed ? 'failed' : withoutBlame, ms });
      if (error instanceof NodeFailure || error instanceof GrapevineError) return error;
      throw error;
    } finally {
      if (!isLongPoll) node.health.end(operation);
    }
  }

  /** Records an attempt that has failed after `ms` milliseconds, and returns whether the node caused the failure. */
  #judge({ node, call, isHurried }: Attempt, error: unknown, ms: number, isOwnCheck: boolean): boolean {
    if (error instanceof NodeBusy) {
      node.health.foundNoSlot();
      // Only the node can tell whether its slots are taken because it is busy, or because it hangs.
      if (!node.health.isBusy) void this.nodes.check(node);
    }
    const kind = error instanceof NodeFailure ? error.kind : undefined;
    if (kind === 'timeout' && call.method === 'GET' && !isHurried) node.health.measured(ms);
    if (kind === 'timeout' && (isHurried || node.health.wasUnderLoad(ms))) return false;
    if (kind === 'timeout' && call.operation === 'publish') node.health.published(ms);
    if (!this.#blame(node, error, call.operation, isOwnCheck)) return false;
    if (kind !== undefined && call.ownerOf !== undefined) node.health.needsDetour = true;
    // A node that refuses connections is avoided anyway, and is probably a new process when it comes back.
    if (!isChosenByCaller(call) && kind !== 'refused' && !isOwnCheck) this.nodes.compare(node);
    return true;
  }

  /**
   * Records `error` in the node's health, and returns whether the node caused it. Usually only the operation is blamed,
   * because a client could repeat a request that always fails, and so make this process avoid healthy nodes for all
   * clients. The whole node is blamed only for a failed connection, or if this process's own check fails.
   */
  #blame(node: KnownNode, error: unknown, operation: string, isOwnCheck: boolean): boolean {
    if (!isNodesFault(error)) {
      if (error instanceof GrapevineError) node.health.succeeded(operation);
      return false;
    }
    if (isOwnCheck || (error instanceof NodeFailure && error.kind === 'refused')) node.health.failed();
    else {
      node.health.failedAt(operation);
      void this.nodes.check(node);
    }
    this.nodes.suspectChange();
    return true;
  }

  async #members(node: KnownNode): Promise<ResponseOf<'members'>> {
    const attempt = { node, call: callOf('members', {}), timeoutMs: checkTimeoutMs, isHurried: false };
    const outcome = await this.#send(this.self, attempt);
    if (outcome instanceof Error) throw outcome;
    return foundIn(outcome.body) as ResponseOf<'members'>;
  }

  #headers(caller: Caller): Record<string, string> {
    return {
      accept: 'application/json, text/event-stream',
      'content-type': 'application/json',
      [identityHeader]: this.#options.signer.sign(caller.identity),
      ...(caller.requestId === undefined ? {} : { [requestIdHeader]: caller.requestId }),
    };
  }
}

/**
 * Adds `waitMs` to the path of a read with a consistency token if the node would otherwise wait for more than half of
 * the timeout. Its `NOT_YET` then arrives in time, and the node is not treated as hung.
 */
function withShorterWait(path: string, timeoutMs: number): string {
  const isShort = timeoutMs < 2 * defaultWaitMs;
  if (!isShort || !/[?&]consistency=/.test(path) || /[?&]waitMs=/.test(path)) return path;
  return `${path}&waitMs=${Math.floor(timeoutMs / 2)}`;
}
