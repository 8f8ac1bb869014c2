import { hash } from 'node:crypto';
import { Duplex } from 'node:stream';
import { guardedLookup } from '@grapevine/shared/http/forbidden-target.ts';
import { HostWatch } from '@grapevine/shared/http/host-watch.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { connector } from '@grapevine/shared/http-client/connector.ts';
import type { HttpRequestOptions, OutgoingRequest, ResponseSink } from '@grapevine/shared/http-client/exchange.ts';
import { HttpClient } from '@grapevine/shared/http-client/http-client.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Release } from '@grapevine/shared/process/release.ts';
import {
  Breaker,
  type BreakerState,
  type BreakerWindow,
  type CallOutcome,
  type FailureRatio,
} from '@grapevine/shared/resilience/breaker.ts';
import { PartBreakers } from '@grapevine/shared/resilience/part-breakers.ts';
import type { Attempt, AttemptOwner } from '../engines/attempt.ts';
import { agentFor } from '../engines/connecting-agent.ts';
import type { Exchange, ExchangeOptions } from '../engines/exchange.ts';
import { RequestNotSent } from '../engines/failures.ts';
import { outcomeOf } from '../engines/grpc-status.ts';
import { Http2Upstream } from '../engines/http2-upstream.ts';
import type { IdleTimeouts } from '../engines/idle-timeouts.ts';
import { InstanceLinks } from '../engines/links/instance-links.ts';
import { ProxyUpstream } from '../engines/proxy-upstream.ts';
import { SignsOfLife } from '../engines/signs-of-life.ts';
import type { Engine, Upstream } from '../engines/upstream.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import { isErrorCausedByClient, isPacedByClient, isStatusCausedByClient } from './client-causes.ts';
import { type EjectionOptions, ejectionBreaker } from './ejection.ts';
import { FailureEvidence } from './failure-evidence.ts';
import { Latency } from './latency.ts';
import { isPartialFailure } from './partial-failure.ts';

export interface InstanceOptions {
  /** Longest time to open a connection, in milliseconds. */
  readonly connectMs: number;
  /** Maximum number of open requests, not counting streams. Above it, clients get 503. */
  readonly maxInFlight: number;
  /** Whether health checks use HTTP/2, because requests do. */
  readonly speaksHttp2: boolean;
  /** `resetMs`: how long it stays open before it admits a single request. */
  readonly breaker: FailureRatio & { readonly resetMs: number };
  readonly ejection: EjectionOptions;
}

/** Dependencies that all instances share. */
export interface InstancePorts {
  readonly clock: Clock;
  /** Ends attempts that are idle for too long. */
  readonly idleTimeouts: IdleTimeouts;
  /** Certificates for instances with an https URL, if not those of the system. */
  readonly tls: MutualTls | undefined;
  /** Returns the gateway's own identity. Only for BFFs. */
  readonly signIdentity?: (() => string) | undefined;
}

/** An instance as the admin listener shows it. */
export interface InstanceStatus {
  readonly url: string;
  readonly breaker: BreakerState;
  /** Whether it passed its last health checks and accepts connections. */
  readonly healthy: boolean;
  /** Why it rejects the identities that this gateway signs, if it does: clocks or keys differ. */
  readonly distrust: string | undefined;
  /** The code that it runs; undefined until it has passed a health check. */
  readonly release: Release | undefined;
  /** Whether it is ejected now. */
  readonly ejected: boolean;
  /** Number of ejections so far. */
  readonly ejections: number;
  readonly inFlight: number;
  /** Moving average until the start of a response, in milliseconds. */
  readonly latencyMs: number;
  /** Counts within the breaker's window. */
  readonly window: BreakerWindow;
}

/** One process of an upstream, with its connections, breaker, load and health. */
export class UpstreamInstance implements AttemptOwner {
  readonly url: string;
  /** Its name in cookies. */
  readonly id: string;
  /** Whether its host can be reached. */
  readonly host: HostWatch;
  readonly life = new SignsOfLife();
  readonly evidence: FailureEvidence;
  /** Its health check replaces this function. */
  onStalled = (): void => {};
  readonly idleTimeouts: IdleTimeouts;
  /** Its connections for calls of gRPC and similar protocols. */
  readonly http2: Http2Upstream;
  /** Its connections for the WebSockets of clients, if it is a BFF. */
  readonly links: InstanceLinks | undefined;
  /** Result of the last health checks; true without any. */
  healthy = true;
  /** Why it rejected the gateway's identity in the last health check; undefined if it did not. */
  distrust: string | undefined = undefined;
  /** The code that it runs, according to the last health check that it passed. */
  release: Release | undefined = undefined;
  readonly #options: InstanceOptions;
  readonly #clock: Clock;
  readonly #engines: Readonly<Record<Engine, Upstream>>;
  readonly #breaker: Breaker;
  readonly #latency = new Latency();
  readonly #ejection: Breaker;
  /**
   * Ejections from single routes. They need no evidence, and catch an instance that passes its health checks but fails
   * requests.
   */
  readonly #routes: PartBreakers;
  #inFlight = 0;
  /** How many of `#inFlight` are streams or long polls. */
  #streams = 0;
  /** Undefined until it is retired. */
  #onUnused: (() => void) | undefined;

  constructor(url: string, options: InstanceOptions, { clock, idleTimeouts, tls, signIdentity }: InstancePorts) {
    this.url = url;
    this.id = hash('sha256', new URL(url).origin).slice(0, 16);
    this.host = new HostWatch(url, { lookup: guardedLookup, onBack: () => this.#resetFailures() });
    this.#options = options;
    this.#clock = clock;
    this.idleTimeouts = idleTimeouts;
    this.evidence = new FailureEvidence(this.host);
    const confirm = this.evidence.isBroken;
    this.#ejection = ejectionBreaker(options.ejection, clock, confirm);
    this.#routes = new PartBreakers(() => ejectionBreaker(options.ejection, clock));
    const certificates = url.startsWith('https:') ? tls : undefined;
    const connect = connector({ timeoutMs: options.connectMs, tls: certificates, lookup: guardedLookup });
    this.http2 = new Http2Upstream(url, { connectMs: options.connectMs, tls: certificates });
    const { host, life } = this;
    this.links =
      signIdentity &&
      new InstanceLinks(url, { clock, host, life, signIdentity, agent: agentFor(new URL(url), connect) });
    this.#engines = {
      dispatch: new HttpClient(url, { connect }),
      proxy: new ProxyUpstream(url, connect),
      http2: this.http2,
    };
    this.#breaker = new Breaker({ threshold: options.breaker, resetMs: () => options.breaker.resetMs, confirm, clock });
  }

  get state(): BreakerState {
    return this.#breaker.state;
  }

  get inFlight(): number {
    return this.#inFlight;
  }

  /**
   * Estimated time for one more request: it waits for the open ones, each of which takes the average latency. The extra
   * millisecond makes the load count before any latency is known.
   */
  get cost(): number {
    return (this.#inFlight + 1) * (this.#latency.ms + 1);
  }

  /** Whether the breaker would admit a request now. A half-open breaker admits one and waits for its result. */
  get acceptsRequests(): boolean {
    return this.hasCapacity && this.#breaker.admits;
  }

  /** Whether its breaker rejects requests. */
  get isBroken(): boolean {
    return !this.#breaker.admits;
  }

  get ejected(): boolean {
    return this.#ejection.state === 'open';
  }

  /** Whether requests of this route should prefer other instances. */
  isFailing(route: string): boolean {
    return this.ejected || this.#routes.of(route)?.state === 'open';
  }

  /** Whether it may get another request, regardless of its breaker. */
  get hasCapacity(): boolean {
    return this.#inFlight - this.#streams < this.#options.maxInFlight;
  }

  /**
   * Sends an exchange, even if the breaker is open: a retry may have no better instance. Rejects like
   * `Attempt.response`. The exchange counts as load until its connection is free again; for a stream, this is long
   * after the response started.
   */
  send(exchange: Exchange): Promise<UpstreamResponse> {
    const { options } = exchange;
    const nowMs = this.#clock.monotonicMs();
    this.#inFlight++;
    const attempt = exchange.startAttempt(this, nowMs);
    const outcome = attempt.response.then(
      (response) => this.#onResponse(response, options, nowMs),
      (error: Error) => this.#onError(error, options),
    );
    this.#breaker.follow(outcome, isPacedByClient(options));
    const request = exchange.requestAt(nowMs);
    const engine = this.#engines[exchange.engine];
    attempt.outgoing = (request.upgrade && this.#link(request, attempt, engine)) || engine.send(request, attempt);
    return attempt.response;
  }

  /**
   * Asks for a WebSocket on a link, if the instance takes links. A link has no errors of its own: where it does not
   * help, the request is forwarded like any other, and that shows whether the instance refuses it or is unreachable.
   */
  #link(request: HttpRequestOptions, attempt: Attempt, engine: Upstream): OutgoingRequest | undefined {
    return this.links?.open(request, {
      onAccepted: (socket) => attempt.linked(socket),
      onDeclined: () => {
        attempt.outgoing = engine.send(request, attempt);
      },
    });
  }

  /** Counts a request that no instance accepted, if this one's breaker is the reason. */
  countRefusal(): void {
    if (!this.#breaker.admits) this.#breaker.refuse();
  }

  onStream(): void {
    this.#streams++;
  }

  onFinished(wasStream: boolean): void {
    if (wasStream) this.#streams--;
    this.#inFlight--;
    this.#closeWhenUnused();
  }

  /** Sends the gateway's own request, bypassing the breaker. */
  probe(request: HttpRequestOptions, sink: ResponseSink): OutgoingRequest {
    return this.#engines[this.#options.speaksHttp2 ? 'http2' : 'dispatch'].send(request, sink);
  }

  status(): InstanceStatus {
    return {
      url: this.url,
      breaker: this.state,
      healthy: this.healthy && !this.host.away,
      distrust: this.distrust,
      release: this.release,
      ejected: this.ejected,
      ejections: this.#ejection.openings,
      inFlight: this.#inFlight,
      latencyMs: Math.round(this.#latency.ms * 1_000) / 1_000,
      window: this.#breaker.window,
    };
  }

  /**
   * Closes the instance when its last request and stream have finished, after a call of `onUnused`. The caller must not
   * send any more to it.
   */
  retire(onUnused: () => void): void {
    this.#onUnused = onUnused;
    this.#closeWhenUnused();
  }

  /** Closes all connections, including those in use. */
  close(): void {
    this.host.stop();
    this.links?.destroy();
    for (const engine of Object.values(this.#engines)) engine.destroy();
  }

  /** Forgets earlier failures when the instance accepts connections again, because it is probably a new process. */
  #resetFailures(): void {
    this.#breaker.close();
    this.#ejection.close();
    this.#routes.clear();
  }

  #closeWhenUnused(): void {
    if (this.#onUnused === undefined || this.#inFlight > 0) return;
    this.#onUnused();
    this.close();
  }

  #onResponse(response: UpstreamResponse, request: ExchangeOptions, startedMs: number): CallOutcome {
    const nowMs = this.#clock.monotonicMs();
    // After a start, thousands of clients may connect before the next health check.
    if (response.body instanceof Duplex) this.links?.learnFrom(response.headers);
    const status = outcomeOf(response);
    if (status >= 500 && !isPartialFailure(response)) {
      return isStatusCausedByClient(status, request, nowMs) ? 'abandoned' : this.#failed(request);
    }
    if (!isPacedByClient(request)) this.#latency.observe(nowMs - startedMs, nowMs);
    return this.#succeeded(request);
  }

  #onError(error: Error, request: ExchangeOptions): CallOutcome {
    if (error instanceof RequestNotSent) this.host.refused();
    return isErrorCausedByClient(error, request) ? 'abandoned' : this.#failed(request);
  }

  #succeeded({ route }: ExchangeOptions): CallOutcome {
    this.evidence.succeeded();
    this.#routes.succeeded(route);
    this.#ejection.record('succeeded');
    return 'succeeded';
  }

  #failed({ route, caller }: ExchangeOptions): CallOutcome {
    this.evidence.failed(caller);
    this.#routes.failed(route);
    this.#ejection.record('failed');
    return 'failed';
  }
}
