import { hash } from 'node:crypto';
import { Duplex } from 'node:stream';
import type { Connectivity } from '@grapevine/shared/contracts/edge/connectivity.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { guardedLookup } from '@grapevine/shared/http/forbidden-target.ts';
import { HostWatch } from '@grapevine/shared/http/host-watch.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { connector } from '@grapevine/shared/http-client/connector.ts';
import type { HttpRequestOptions, OutgoingRequest, ResponseSink } from '@grapevine/shared/http-client/exchange.ts';
import { HttpClient } from '@grapevine/shared/http-client/http-client.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Release } from '@grapevine/shared/process/release.ts';
import type { Breaker, BreakerState } from '@grapevine/shared/resilience/breaker.ts';
import type { Logger } from 'pino';
import type { RequestContext } from '../../request/request-context.ts';
import type { Attempt, AttemptedRequest, AttemptOwner } from '../engines/attempt.ts';
import { agentFor } from '../engines/connecting-agent.ts';
import type { Exchange, ExchangeOptions } from '../engines/exchange.ts';
import { ClientDisconnected, RequestNotSent } from '../engines/failures.ts';
import { outcomeOf } from '../engines/grpc-status.ts';
import { Http2Upstream } from '../engines/http2-upstream.ts';
import type { IdleTimeouts } from '../engines/idle-timeouts.ts';
import { InstanceLinks } from '../engines/links/instance-links.ts';
import { ProxyUpstream } from '../engines/proxy-upstream.ts';
import { StreamedBody } from '../engines/request-body.ts';
import { SignsOfLife } from '../engines/signs-of-life.ts';
import type { Engine, Upstream } from '../engines/upstream.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import {
  type Call,
  type HealthOptions,
  type HealthState,
  InstanceHealth,
  type JudgedRequest,
  type Peers,
  stateReasons,
} from './instance-health.ts';
import { OpenStreams } from './open-streams.ts';
import { hasFailedInside, isPartialFailure, isShed } from './partial-failure.ts';

export interface InstanceOptions extends HealthOptions {
  /** Longest time to open a connection, in milliseconds. */
  readonly connectMs: number;
  /** Maximum number of open requests, not counting streams. Above this limit, clients get 503. */
  readonly maxInFlight: number;
  /** Whether health checks use HTTP/2, because requests do. */
  readonly speaksHttp2: boolean;
}

/** Dependencies that all instances share. */
export interface InstancePorts {
  readonly clock: Clock;
  /** Ends attempts that are idle for too long. */
  readonly idleTimeouts: IdleTimeouts;
  /** Certificates for instances with an https URL, instead of the system's certificates. */
  readonly tls: MutualTls | undefined;
  /** Returns the gateway's own identity. Only for BFFs. */
  readonly signIdentity?: (() => string) | undefined;
  /** Whether another instance of the same upstream has passed a check and is in use. */
  readonly hasReadyPeer: () => boolean;
  /** A logger whose lines name the upstream. */
  readonly logger: Logger;
}

/**
 * Where errors are common, single requests switch an instance between suspect and sound. Such changes are logged at
 * most once in this time.
 */
const suspectLogMs = 10_000;

/**
 * The gateway closes an idle connection before common servers do: gunicorn does so after 2 s without announcing it, and
 * Node after 5 s. A POST that is sent on a closing connection is lost.
 */
const serviceIdleMs = 1_500;
/** A BFF keeps idle connections for longer, so short pauses need not cost new connections and handshakes of TLS. */
const bffIdleMs = 4_000;

/** The open requests at one upstream instance, including requests that were sent under earlier configurations. */
export interface InstanceLoad {
  open: number;
  /** How many of the open requests are streams. */
  streams: number;
}

/** An instance as the admin listener shows it. */
export interface InstanceStatus {
  readonly url: string;
  readonly state: HealthState;
  readonly breaker: BreakerState;
  /** Whether the instance passed its last health checks, accepts connections, and is not isolated. */
  readonly healthy: boolean;
  /** Why the instance rejects the identities that this gateway signs, if it does: clocks or keys differ. */
  readonly distrust: string | undefined;
  /** The release that the instance runs; undefined until it has passed a health check. */
  readonly release: Release | undefined;
  /** Whether the instance is ejected now. */
  readonly ejected: boolean;
  /** Number of ejections so far. */
  readonly ejections: number;
  readonly inFlight: number;
  /** Moving average until the start of a response, in milliseconds. */
  readonly latencyMs: number;
  /** Counts within the breaker's window. */
  readonly window: Breaker['window'];
}

/**
 * One process of an upstream, with its connections and load. This class reports the outcomes of calls to its
 * `InstanceHealth`.
 */
export class UpstreamInstance implements AttemptOwner {
  readonly url: string;
  /** The instance's name in cookies. */
  readonly id: string;
  /** Whether the instance's host can be reached. */
  readonly host: HostWatch;
  readonly life = new SignsOfLife();
  readonly health: InstanceHealth;
  readonly streams = new OpenStreams();
  /** The instance's `HealthCheck` replaces these three functions. */
  onBack = (): void => {};
  onStalled = (): void => {};
  isBroken = async (): Promise<boolean> => false;
  readonly idleTimeouts: IdleTimeouts;
  /** The connections for calls of gRPC and similar protocols. */
  readonly http2: Http2Upstream;
  /** The connections for the WebSockets of clients, if the instance is a BFF. */
  readonly links: InstanceLinks | undefined;
  /** Why the instance rejected the gateway's identity in the last health check; undefined if it did not. */
  distrust: string | undefined = undefined;
  /** The release that the instance runs, according to the last health check that it passed. */
  release: Release | undefined = undefined;
  /**
   * How much of the cluster the instance reaches according to that check, if the instance is a BFF that reports its
   * connectivity.
   */
  connectivity: Connectivity | undefined = undefined;
  hasHadRequests = false;
  readonly #options: InstanceOptions;
  readonly #clock: Clock;
  readonly #ports: InstancePorts;
  #logged: { readonly state: HealthState; readonly atMs: number } = { state: 'sound', atMs: 0 };
  readonly #engines: Readonly<Record<Engine, Upstream>>;
  readonly #load: InstanceLoad;
  /** The part of the load that was sent through this object. */
  #inFlight = 0;
  /** Undefined until the instance is retired. */
  #onUnused: (() => void) | undefined;

  constructor(url: string, options: InstanceOptions, ports: InstancePorts, load: InstanceLoad) {
    const { clock, idleTimeouts, tls, signIdentity } = ports;
    this.#ports = ports;
    this.#load = load;
    this.url = url;
    this.id = hash('sha256', new URL(url).origin).slice(0, 16);
    const onAway = (): void => this.logState();
    this.host = new HostWatch(url, { lookup: guardedLookup, onAway, onBack: () => this.#restarted() });
    this.#options = options;
    this.#clock = clock;
    this.idleTimeouts = idleTimeouts;
    this.health = new InstanceHealth(options, this.host);
    this.health.onEjectedAgain = () => this.streams.dismiss();
    const certificates = url.startsWith('https:') ? tls : undefined;
    // A restart between two requests shows only in closed connections. A BFF announces its stop in its responses.
    const onEnd = signIdentity === undefined ? () => this.host.suspect() : undefined;
    const connect = connector({ timeoutMs: options.connectMs, tls: certificates, lookup: guardedLookup, onEnd });
    this.http2 = new Http2Upstream(url, { connectMs: options.connectMs, tls: certificates });
    const { host, life } = this;
    const idleMs = signIdentity === undefined ? serviceIdleMs : bffIdleMs;
    this.links =
      signIdentity &&
      new InstanceLinks(url, { clock, host, life, signIdentity, agent: agentFor(new URL(url), connect, idleMs) });
    this.#engines = {
      dispatch: new HttpClient(url, { connect, idleMs }),
      proxy: new ProxyUpstream(url, connect, idleMs),
      http2: this.http2,
    };
  }

  /** Whether the instance passed its last health checks, accepts connections, and is not isolated. */
  get healthy(): boolean {
    const state = this.#state;
    return this.health.checks.arePassing && !this.host.away && state !== 'starting' && state !== 'isolated';
  }

  get #state(): HealthState {
    return this.health.stateAt(this.#clock.monotonicMs(), this.#ports.hasReadyPeer);
  }

  /** Logs a line if the instance's state has changed. Call this method after every report to `health`. */
  logState(): void {
    const state = this.#state;
    const { state: before, atMs } = this.#logged;
    if (state === before) return;
    const nowMs = this.#clock.monotonicMs();
    if (before === 'suspect' && state === 'sound' && nowMs - atMs < suspectLogMs) return;
    this.#logged = { state, atMs: nowMs };
    const level = state === 'sound' || state === 'suspect' || state === 'starting' ? 'info' : 'warn';
    const reason = (state === 'unhealthy' ? this.distrust : undefined) ?? stateReasons[state];
    this.#ports.logger[level]({ target: this.url, state, before, reason }, 'the state of an instance changed');
  }

  /** Whether the instance may get another request, regardless of its health. */
  get hasCapacity(): boolean {
    return this.#load.open - this.#load.streams < this.#options.maxInFlight;
  }

  /** Whether the instance has free slots, but only for callers with fewer open requests. */
  isReservedAgainst(client: RequestContext): boolean {
    const taken = this.#load.open - this.#load.streams;
    return this.hasCapacity && client.load?.reserved.areKeptFrom(client, taken, this.#options.maxInFlight) === true;
  }

  /**
   * Breaks off a stalled download at this instance, if a download has to yield to this request. Returns whether a slot
   * is free now.
   */
  freeSlotFor({ address, load }: RequestContext): boolean {
    const isHeldBy = ({ tried, countsAsStream }: RequestContext): boolean =>
      !countsAsStream && tried.some(({ url }) => url === this.url);
    const slots = { size: this.#options.maxInFlight, isHeldBy, hasFreeSlot: () => this.hasCapacity };
    return load?.slowTransfers.freeSlot(address, slots) === true;
  }

  /**
   * Streams are spread by their number. Other requests ignore streams: a thousand streams would hide a few requests
   * that hang.
   */
  loadFor({ upgrade, isTimed }: JudgedRequest): number {
    return upgrade || !isTimed ? this.#load.open : this.#load.open - this.#load.streams;
  }

  /**
   * Sends an exchange, even if the breaker is open: a retry may have no better instance. Rejects like
   * `Attempt.response`. The exchange counts as load until its connection is free again; for a stream, this is long
   * after the response started.
   */
  send(exchange: Exchange, peers: Peers): Promise<UpstreamResponse> {
    const { options } = exchange;
    const nowMs = this.#clock.monotonicMs();
    this.hasHadRequests = true;
    this.#inFlight++;
    this.#load.open++;
    const call = this.health.begin(options, peers, nowMs);
    const attempt = exchange.startAttempt(this, nowMs, () => {
      this.health.waiting(call, this.#clock.monotonicMs());
      this.logState();
    });
    attempt.response.then(
      (response) => {
        // Some servers of gRPC report even an immediate failure in trailers.
        if (options.isCall) attempt.afterHead((trailers) => this.#onResponse({ ...response, trailers }, options, call));
        else this.#onResponse(response, options, call);
      },
      (error: Error) => this.#onError(error, options, call),
    );
    const request = exchange.requestAt(nowMs);
    const engine = this.#engines[exchange.engine];
    attempt.outgoing = (request.upgrade && this.#link(request, attempt, engine)) || engine.send(request, attempt);
    return attempt.response;
  }

  /**
   * Asks for a WebSocket on a link, if the instance accepts links. A link reports no errors itself: if it cannot
   * provide the socket, the request is forwarded like any other, and that shows whether the instance refuses the socket
   * or is unreachable.
   */
  #link(request: HttpRequestOptions, attempt: Attempt, engine: Upstream): OutgoingRequest | undefined {
    return this.links?.open(request, {
      onAccepted: (socket) => attempt.linked(socket),
      onDeclined: () => {
        attempt.outgoing = engine.send(request, attempt);
      },
    });
  }

  onStream(request: AttemptedRequest): void {
    if (!this.streams.has(request)) this.#load.streams++;
    this.streams.add(request);
  }

  onFinished(request: AttemptedRequest): void {
    if (this.streams.delete(request)) this.#load.streams--;
    this.#load.open--;
    this.#inFlight--;
    this.#closeWhenUnused();
  }

  /** Sends the gateway's own request, bypassing the breaker. */
  probe(request: HttpRequestOptions, sink: ResponseSink): OutgoingRequest {
    return this.#engines[this.#options.speaksHttp2 ? 'http2' : 'dispatch'].send(request, sink);
  }

  status(): InstanceStatus {
    const { url, healthy, distrust, release, health } = this;
    const state = this.#state;
    return {
      url,
      state,
      breaker: health.breaker.state,
      healthy,
      distrust,
      release,
      ejected: state === 'ejected',
      ejections: health.ejections,
      inFlight: this.#load.open,
      latencyMs: Math.round(health.waitMs * 1_000) / 1_000,
      window: health.breaker.window,
    };
  }

  /**
   * Closes the instance when its last request and stream have finished, after a call of `onUnused`. The caller must not
   * send any more requests to the instance.
   */
  retire(onUnused: () => void): void {
    this.#onUnused = onUnused;
    this.#closeWhenUnused();
  }

  /** Closes all connections, including connections in use. */
  close(): void {
    this.host.stop();
    this.health[Symbol.dispose]();
    this.links?.destroy();
    for (const engine of Object.values(this.#engines)) engine.destroy();
  }

  #restarted(): void {
    this.health.restarted();
    this.onBack();
    this.logState();
  }

  #closeWhenUnused(): void {
    if (this.#onUnused === undefined || this.#inFlight > 0) return;
    this.#onUnused();
    this.close();
  }

  #onResponse(response: UpstreamResponse, request: ExchangeOptions, call: Call): void {
    const nowMs = this.#clock.monotonicMs();
    // After a start, thousands of clients may connect before the next health check.
    if (response.body instanceof Duplex) this.links?.learnFrom(response.headers);
    const status = outcomeOf(response);
    if (isShed(response)) this.health.shed(call, nowMs);
    else if (status < 500 && hasFailedInside(response)) void this.#failed(call, false);
    else if (status < 500 || isPartialFailure(response)) this.health.succeeded(call, nowMs);
    else if (isStatusCausedByClient(status, request, nowMs)) this.health.abandoned(call, nowMs);
    else void this.#failed(call, true);
    this.logState();
  }

  #onError(error: Error, request: ExchangeOptions, call: Call): void {
    if (error instanceof RequestNotSent) this.host.refused();
    if (isErrorCausedByClient(error, request)) this.health.abandoned(call, this.#clock.monotonicMs());
    else void this.#failed(call, true);
    this.logState();
  }

  /**
   * `mayBreak` is false for errors inside a response. An instance that still explains its errors is better than a
   * refusal: while the nodes are down, bff-web also serves the console.
   */
  async #failed(call: Call, mayBreak: boolean): Promise<void> {
    if (!this.health.failed(call, this.#clock.monotonicMs())) return;
    this.health.confirm(mayBreak && (this.host.away || (await this.isBroken())));
    this.logState();
  }
}

/**
 * Whether the client may have caused a server error: with a method that does not exist, or by leaving too little time.
 * Such an outcome says nothing about an instance. This list of causes cannot be complete. What keeps a caller from
 * taking an instance out of use is the comparison between instances.
 */
function isStatusCausedByClient(status: number, request: AttemptedRequest, nowMs: number): boolean {
  if (status === 501) return true;
  // Upstreams get the remaining time in whole milliseconds, and report its end with various statuses.
  const isOutOfTime = status === 504 || nowMs >= request.deadlineMs - 1;
  return isOutOfTime && (request.hasClientDeadline || request.body instanceof StreamedBody);
}

/** Whether the client may have caused the failure of an attempt. */
function isErrorCausedByClient(error: Error, { hasClientDeadline, body }: AttemptedRequest): boolean {
  if (error instanceof ClientDisconnected) return true;
  if (error instanceof RequestNotSent || !(error instanceof GrapevineError)) return false;
  if (error.code === 'UPSTREAM_TIMEOUT') return hasClientDeadline;
  // Servers close the connection of an upload that is too slow or too large for them.
  return error.status < 500 || (body instanceof StreamedBody && !body.readableEnded);
}
