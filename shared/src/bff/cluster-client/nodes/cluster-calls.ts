import type { Readable } from 'node:stream';
import type { Logger } from 'pino';
import { identityHeader } from '../../../contracts/headers.ts';
import { defaultWaitMs } from '../../../contracts/input/query-parameters.ts';
import type { OperationName, RequestOf, ResponseOf } from '../../../contracts/operations.ts';
import { GrapevineError } from '../../../errors/grapevine-error.ts';
import { requestIdHeader } from '../../../http/problem-handler.ts';
import type { IdentitySigner } from '../../../identity/identity.ts';
import { type ChannelResponse, jsonOrUndefined } from '../../../node-calls/json-call.ts';
import { NodeFailure } from '../../../node-calls/node-failure.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Random } from '../../../ports/random.ts';
import { pause } from '../../../resilience/pause.ts';
import { traced } from '../../../telemetry/tracing/current-span.ts';
import { traceparentHeader } from '../../../telemetry/tracing/traceparent.ts';
import type { Caller } from '../caller.ts';
import { type Call, type CallOptions, callOf } from './call.ts';
import type { ChannelOptions, NodeChannel } from './node-channel.ts';
import { type Choice, isChosenByCaller, NodeDirectory } from './node-directory.ts';
import {
  failureAsError,
  foundIn,
  isNodesFault,
  mayRetryElsewhere,
  notAcceptedError,
  readResponse,
  refusalOf,
} from './responses.ts';

/**
 * Attempts for one call. After several failures, further attempts rarely help and put more load on the remaining nodes.
 */
const maxAttempts = 4;
/**
 * If no node can be reached, the call is retried once after this many milliseconds, ±50 %: a node that is restarting or
 * a busy machine often accepts it then.
 */
const retryAfterMs = 250;
/** Timeout for fetching the membership in milliseconds: a slower node should not get calls anyway. */
const membersTimeoutMs = 1_000;
/**
 * Shortest time between two log lines about invalid events, in milliseconds: every stream may meet one ten times a
 * second.
 */
const invalidEventsLogMs = 10_000;

/**
 * Receives the outcome of every attempt at a node, except for long polls that succeeded: `failed` is the node's fault,
 * `refused` the request's.
 */
export type CallObserver = (attempt: {
  readonly node: string;
  readonly outcome: 'ok' | 'refused' | 'failed';
  readonly ms: number;
}) => void;

export interface CallsOptions extends ChannelOptions {
  /** Name of the service; also the subject with which it fetches the membership. */
  readonly name: string;
  /** HTTP base URLs of some nodes; the others are discovered through them. */
  readonly seeds: readonly string[];
  /** Signs identity headers for the audience `node`. */
  readonly signer: IdentitySigner;
  readonly random: Random;
  /** Timeout of one call in milliseconds, including retries. A publish may take its own `timeoutMs` in addition. */
  readonly requestTimeoutMs: number;
  /** Receives the outcomes of attempts at nodes, for metrics. */
  readonly onAttempt?: CallObserver;
  readonly logger?: Logger | undefined;
}

export interface CallResponse<Body> {
  /** Base URL of the node that responded. */
  readonly node: string;
  readonly status: number;
  readonly body: Body;
}

/**
 * A timeout counts against a node only if the caller's deadline left the node this many milliseconds. Otherwise one
 * client could choose very short deadlines, and make all others avoid a healthy node.
 */
export const fairTimeMs = 1_000;

/** The name under which streams count in a node's health, like an operation. */
const streams = 'streams';

/** Calls the best available node, and others if `mayRetryElsewhere` allows it, within one deadline. */
export class ClusterCalls {
  readonly clock: Clock;
  readonly random: Random;
  readonly requestTimeoutMs: number;
  /** This process as the caller, for calls that it does not make for a client. */
  readonly self: Caller;
  readonly #options: CallsOptions;
  readonly #directory: NodeDirectory;
  /** Nodes that are being checked after a failed call. */
  readonly #checked = new Set<NodeChannel>();
  #invalidEventLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(options: CallsOptions) {
    this.#options = options;
    this.clock = options.clock;
    this.random = options.random;
    this.requestTimeoutMs = options.requestTimeoutMs;
    this.self = { identity: { subject: options.name, scopes: ['cluster:read'] } };
    this.#directory = new NodeDirectory({
      seeds: options.seeds,
      clock: options.clock,
      random: options.random,
      tls: options.tls,
      lingerMs: options.lingerMs,
      fetchMembers: (channel) => this.#members(channel),
    });
  }

  /**
   * Calls one node after another until one responds. The body is the node's error if that is `NOT_FOUND`, so that the
   * caller can ask further nodes. Throws other errors.
   */
  async call<Name extends OperationName>(
    caller: Caller,
    name: Name,
    request: RequestOf<Name>,
    options?: CallOptions,
  ): Promise<CallResponse<ResponseOf<Name> | GrapevineError>> {
    const call = callOf(name, request, options);
    const latest = this.clock.monotonicMs() + this.requestTimeoutMs + call.waitsMs;
    const deadline = Math.min(latest, caller.deadlineMs ?? latest);
    await this.#directory.ready();
    let outcome = await this.#tryNodes(caller, call, deadline);
    if (this.clock.monotonicMs() >= deadline) outcome ??= new NodeFailure('timeout', 'no time was left for an attempt');
    if (outcome === undefined || (outcome instanceof NodeFailure && outcome.kind === 'refused')) {
      await pause(retryAfterMs * (0.5 + this.random.float()), caller.signal);
      outcome = (await this.#tryNodes(caller, call, deadline)) ?? outcome;
    }
    if (outcome instanceof GrapevineError) throw outcome;
    if (outcome === undefined || outcome instanceof NodeFailure) {
      throw failureAsError(outcome, call.repeatable, whomOf(call));
    }
    // The operation's schema has decoded the body.
    return outcome as CallResponse<ResponseOf<Name> | GrapevineError>;
  }

  /**
   * Opens a stream at a node that is not in `avoid`, and adds the node to `avoid`. Does not retry, because readers of
   * streams must be able to change to another node at any time anyway. Throws `NodeFailure` or the node's error. With
   * `affinity`, it chooses the same node as calls with that affinity do.
   */
  async open(
    caller: Caller,
    path: string,
    avoid: Set<string>,
    signal: AbortSignal,
    affinity?: string,
  ): Promise<Readable> {
    await this.#directory.ready();
    const channel = this.#directory.choose(avoid, { operation: streams, affinity });
    if (channel === undefined) throw new NodeFailure('refused', 'there are no further nodes');
    avoid.add(channel.url);
    return this.#open(channel, caller, path, signal);
  }

  /** Like `open`, but only at the node `nodeName`. */
  async openAt(caller: Caller, nodeName: string, path: string, signal: AbortSignal): Promise<Readable> {
    await this.#directory.ready();
    const channel = await this.#choose({ node: nodeName }, new Set());
    if (channel === undefined) throw new NodeFailure('refused', `there is no node called ${nodeName}`);
    return this.#open(channel, caller, path, signal);
  }

  async #open(channel: NodeChannel, caller: Caller, path: string, signal: AbortSignal): Promise<Readable> {
    try {
      const { status, headers, body, text } = await channel.open(path, this.#headers(caller), signal);
      if (status === 200) {
        channel.health.operations.succeeded(streams);
        return body;
      }
      throw refusalOf({ status, headers, body: await text().then(jsonOrUndefined, () => undefined) });
    } catch (error) {
      this.#blame(channel, error, streams);
      throw error;
    }
  }

  logInvalidEvent(error: Error): void {
    if (this.clock.monotonicMs() - this.#invalidEventLoggedMs < invalidEventsLogMs) return;
    this.#invalidEventLoggedMs = this.clock.monotonicMs();
    this.#options.logger?.warn({ problem: error.message }, 'A node sent an invalid event; reconnecting');
  }

  /** Whether there are nodes that are not in `asked`, which contains base URLs. */
  hasOthers(asked: ReadonlySet<string>): boolean {
    return this.#directory.choose(asked) !== undefined;
  }

  /** Returns the name of a good node other than `nodeName` that is not in `avoid`; undefined if there is none. */
  otherThan(nodeName: string, avoid: ReadonlySet<string>): string | undefined {
    const url = this.#directory.byName(nodeName)?.url ?? '';
    return this.#directory.choose(new Set([...avoid, url]))?.nodeName;
  }

  /**
   * Returns the names of the `count` best nodes for `affinity`, live ones first. Processes that know the same nodes get
   * the same ones.
   */
  async ranked(affinity: string, count: number): Promise<readonly string[]> {
    await this.#directory.ready();
    const names: string[] = [];
    for (const avoid = new Set<string>(); names.length < count; ) {
      const channel = this.#directory.choose(avoid, { affinity });
      if (channel === undefined) break;
      avoid.add(channel.url);
      if (channel.nodeName !== undefined) names.push(channel.nodeName);
    }
    return names;
  }

  /** Names of all known members, whatever their state. */
  names(): readonly string[] {
    return this.#directory.names();
  }

  /** Throws `UNAVAILABLE` if no node responds, and `INTERNAL_AUTH_FAILED` if nodes do not accept this service. */
  async requireReachable(): Promise<void> {
    if (await this.#directory.refresh()) return;
    const { refusal } = this.#directory;
    if (refusal !== undefined) throw notAcceptedError(refusal);
    throw new GrapevineError('UNAVAILABLE', 'No node of the cluster responds.', { retryAfterSeconds: 1 });
  }

  stop(): Promise<void> {
    return this.#directory.stop();
  }

  /** Calls one node after another. Returns the first success, or the last failure if there is none. */
  async #tryNodes(
    caller: Caller,
    call: Call,
    deadline: number,
  ): Promise<CallResponse<unknown> | NodeFailure | GrapevineError | undefined> {
    const { repeatable, waitsMs } = call;
    const avoid = new Set(call.avoid);
    const broken = new Set<string>();
    let last: NodeFailure | GrapevineError | undefined;
    for (let attempt = 1; attempt <= maxAttempts; attempt++) {
      const channel = await this.#choose(call, avoid);
      const leftMs = deadline - this.clock.monotonicMs();
      if (channel === undefined || leftMs <= 0) break;
      avoid.add(channel.url);
      const isLast = attempt === maxAttempts || !repeatable || call.node !== undefined || !this.hasOthers(avoid);
      // Half of the remaining time, so that enough is left for another node if this one hangs.
      const timeoutMs = isLast ? leftMs : waitsMs + Math.max(0, leftMs - waitsMs) / 2;
      try {
        return await this.#attempt(channel, caller, call, timeoutMs);
      } catch (error) {
        if (!(error instanceof NodeFailure || error instanceof GrapevineError)) throw error;
        if (!mayRetryElsewhere(error, repeatable)) return error;
        // An error that a node returned, such as `NOT_YET`, is more useful to the caller than a connection failure.
        if (!(last instanceof GrapevineError && error instanceof NodeFailure)) last = error;
        // The connection may have been closed while it was idle. The node gets one more attempt if no better one is
        // left.
        if (error instanceof NodeFailure && error.kind === 'broken' && !broken.has(channel.url)) {
          broken.add(channel.url);
          avoid.delete(channel.url);
        }
      }
    }
    return last;
  }

  async #choose(call: CallOptions & Choice, avoid: ReadonlySet<string>): Promise<NodeChannel | undefined> {
    if (call.node === undefined) return this.#directory.choose(avoid, call);
    if (this.#directory.byName(call.node) === undefined) await this.#directory.refresh();
    const channel = this.#directory.byName(call.node);
    if (channel !== undefined) return avoid.has(channel.url) ? undefined : channel;
    const known = this.#directory.names().join(', ') || 'none';
    throw new GrapevineError('NOT_FOUND', `There is no node called ${JSON.stringify(call.node)}; known: ${known}.`);
  }

  async #attempt(channel: NodeChannel, caller: Caller, call: Call, timeoutMs: number): Promise<CallResponse<unknown>> {
    const { operation, method, body, headers: special, workGroup, isLongPoll } = call;
    const path = withShorterWait(call.path, timeoutMs);
    const startedMs = this.clock.monotonicMs();
    const elapsedMs = (): number => this.clock.monotonicMs() - startedMs;
    // Detecting a hung node helps only if the call can be retried.
    const canWait = call.waitsMs > 0 && call.repeatable;
    const endsIfHung = canWait || (call.endsIfHung && this.hasOthers(new Set([channel.url])));
    using watch = endsIfHung ? channel.hangs.watch(caller.signal) : undefined;
    // Workers that wait put no load on the node.
    if (!isLongPoll) channel.health.begin(operation);
    const attempt = call.beginAttempt?.();
    try {
      const headers = { ...this.#headers(caller), ...special, ...attempt?.headers };
      const signal = watch?.signal ?? caller.signal;
      const alone = workGroup === undefined ? channel : channel.works;
      const sender = call.group === undefined ? alone : channel.publishes(call.group);
      const ask = (more: Record<string, string> = {}): Promise<ChannelResponse> =>
        sender.request({
          method,
          path,
          body,
          headers: { ...headers, ...more },
          timeoutMs,
          signal,
          workGroup,
          isLongPoll,
        });
      // Calls of this process itself, such as for the membership, are not part of the client's trace.
      const response =
        caller === this.self
          ? await ask()
          : await traced('call a node', 'client', { 'server.address': channel.url }, (traceparent) =>
              traceparent === undefined ? ask() : ask({ [traceparentHeader]: traceparent }),
            );
      const decoded = readResponse(call.response, response);
      // The duration of a publish depends on the peers that it waits for, so it says little about this node.
      channel.health.succeeded(method === 'GET' ? elapsedMs() : undefined);
      channel.health.operations.succeeded(operation);
      // A publish with status 202 has waited in vain for other nodes, so its duration says nothing about this node.
      if (operation === 'publish' && response.status === 201) channel.health.writes.record(elapsedMs());
      if (!isLongPoll) this.#options.onAttempt?.({ node: channel.url, outcome: 'ok', ms: elapsedMs() });
      return { node: channel.url, status: response.status, body: decoded };
    } catch (error) {
      attempt?.failed(error);
      const isHurried = (caller.deadlineMs ?? Number.POSITIVE_INFINITY) - startedMs < fairTimeMs;
      const isTimeout = error instanceof NodeFailure && error.kind === 'timeout';
      if (operation === 'publish' && isTimeout && !isHurried) channel.health.writes.record(elapsedMs());
      const isOwnCheck = caller === this.self && operation === 'members';
      const isBlamed = !(isHurried && isTimeout) && this.#blame(channel, error, isOwnCheck ? undefined : operation);
      // A node that refuses connections is avoided anyway, and is probably a new process when it returns.
      const isDown = error instanceof NodeFailure && error.kind === 'refused';
      if (isBlamed && !isChosenByCaller(call) && !isDown && !isOwnCheck) this.#directory.compare(channel);
      const outcome = isBlamed ? 'failed' : 'refused';
      this.#options.onAttempt?.({ node: channel.url, outcome, ms: elapsedMs() });
      throw error;
    } finally {
      if (!isLongPoll) channel.health.end(operation);
    }
  }

  /**
   * Records `error` in the node's health if the node caused it, and returns whether it did. Aborts by the caller are
   * ignored. Usually only the operation is blamed, because a client could repeat a request that always fails, and so
   * take healthy nodes from everyone. The whole node is blamed only for a failed connection, or if this process's own
   * check fails, which has no `operation`.
   */
  #blame(channel: NodeChannel, error: unknown, operation: string | undefined): boolean {
    const { health } = channel;
    if (!isNodesFault(error)) {
      if (!(error instanceof GrapevineError)) return false;
      health.succeeded();
      if (operation !== undefined) health.operations.succeeded(operation);
      return false;
    }
    if (operation === undefined || (error instanceof NodeFailure && error.kind === 'refused')) health.failed();
    else {
      health.operations.failed(operation);
      this.#check(channel);
    }
    this.#directory.suspectChange();
    return true;
  }

  /** Asks a node for the membership, one question at a time. The attempt records the result in its health. */
  #check(channel: NodeChannel): void {
    if (this.#checked.has(channel)) return;
    this.#checked.add(channel);
    void this.#members(channel)
      .catch(() => undefined)
      .finally(() => this.#checked.delete(channel));
  }

  async #members(channel: NodeChannel): Promise<ResponseOf<'members'>> {
    const { body } = await this.#attempt(channel, this.self, callOf('members', {}), membersTimeoutMs);
    return foundIn(body) as ResponseOf<'members'>;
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
 * the timeout. Its `NOT_YET` then arrives in time, and the node does not count as hung.
 */
function withShorterWait(path: string, timeoutMs: number): string {
  const isShort = timeoutMs < 2 * defaultWaitMs;
  if (!isShort || !/[?&]consistency=/.test(path) || /[?&]waitMs=/.test(path)) return path;
  return `${path}&waitMs=${Math.floor(timeoutMs / 2)}`;
}

function whomOf({ node, avoid }: CallOptions): string {
  if (node !== undefined) return `the node ${node}`;
  return avoid === undefined || avoid.size === 0
    ? 'any node of the cluster'
    : 'the other nodes, and those that responded do not have it';
}
