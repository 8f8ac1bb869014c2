import { type Dispatcher, Pool } from 'undici';
import type { Clock } from '../clock.ts';
import type { MemberState } from '../contracts/node-api.ts';
import { streamKeepAliveMs } from '../contracts/node-api.ts';
import { HostWatch } from '../http/host-watch.ts';
import type { MutualTls } from '../http/mutual-tls.ts';
import { connector } from '../http-client/connector.ts';
import type { ReceivedHeaders } from '../http-client/exchange.ts';
import { HttpClient } from '../http-client/http-client.ts';
import { HungNodeWatch } from './hung-node-watch.ts';
import { JsonCall } from './json-call.ts';
import { failureOf, NodeFailure } from './node-failure.ts';
import { NodeHealth } from './node-health.ts';
import { type Combination, RequestCombiner, works } from './request-combiner.ts';

/** Connections for short calls of each method to one node; further calls wait for a free one. With more connections, they would only wait inside the node. */
const maxConnections = 64;
/** Connections for workers that wait for jobs, one each: as many as several gateways admit at once. */
const maxLongPolls = 16_384;
/** Idle connections for streams are closed earlier than nodes close them (after 5 s or more); otherwise, a stream could use one that is being closed. */
const keepAliveTimeoutMs = 4_000;
/** Timeout for opening a TCP connection: long enough for a busy process to notice the new connection. Calls have their own timeouts. */
const connectTimeoutMs = 3_000;
/** A stream without any data for two and a half keep-alive periods is dead, even if its connection seems open. */
const streamSilenceMs = streamKeepAliveMs * 2.5;
/** Milliseconds without a response after which a call checks whether the node's host has vanished, and between further checks. */
const quietCallMs = 250;
/** The same for streams, which send no data most of the time. */
const quietStreamMs = 1_000;

export interface ChannelRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body?: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  /** Milliseconds until the complete response must have arrived. */
  readonly timeoutMs: number;
  /** See `Call`. */
  readonly workGroup?: string | undefined;
  /** See `Call`. */
  readonly isLongPoll?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ChannelResponse {
  readonly status: number;
  readonly headers: ReceivedHeaders;
  /** Parsed JSON, not validated yet; `undefined` if there was none. */
  readonly body: unknown;
}

/** The connections to one node, with its state and health. */
export class NodeChannel {
  /** The base URL, which identifies the channel. */
  readonly url: string;
  readonly health: NodeHealth;
  /** Detects whether the node's host has vanished. */
  readonly host: HostWatch;
  /** Detects whether the node hangs. */
  readonly hangs: HungNodeWatch = new HungNodeWatch(this);
  /** Sends the requests of workers that settle jobs and do not wait for the next one. */
  readonly works: RequestCombiner;
  /** `undefined` for a seed until a membership contains it. */
  nodeName: string | undefined;
  state: MemberState = 'alive';
  /** Whether the node is far behind, so that its responses would lack many messages. */
  catchingUp = false;
  /** Whether the node, by its own last report, reaches no majority of the members. What it stores then has too few copies. */
  isCutOff = false;
  readonly #clock: Clock;
  /** By group. */
  readonly #publishes = new Map<string, RequestCombiner>();
  /** By method: a node reads publishes faster from connections that have carried nothing else, see `servePlainRequests`. */
  readonly #calls: Readonly<Record<ChannelRequest['method'], HttpClient>>;
  readonly #longPolls: HttpClient;
  readonly #streams: Pool;

  /** `tls` is used for https URLs. */
  constructor(url: string, clock: Clock, tls?: MutualTls) {
    this.url = url;
    this.#clock = clock;
    this.health = new NodeHealth(clock);
    this.host = new HostWatch(url);
    this.works = this.#combiner(works);
    const connect = connector({ timeoutMs: connectTimeoutMs, tls });
    const forCalls = { connect, maxConnections, clock };
    this.#calls = { GET: new HttpClient(url, forCalls), POST: new HttpClient(url, forCalls) };
    // These are separate from short calls, whose connections they would all occupy. The node limits the number of streams.
    this.#longPolls = new HttpClient(url, { ...forCalls, maxConnections: maxLongPolls });
    this.#streams = new Pool(url, {
      connect,
      keepAliveTimeout: keepAliveTimeoutMs,
      keepAliveMaxTimeout: keepAliveTimeoutMs,
      // A proxy in front of a node may offer HTTP/2, but the timeouts here are meant for HTTP/1.1 connections.
      allowH2: false,
      headersTimeout: 10_000,
      bodyTimeout: streamSilenceMs,
    });
  }

  /** Returns the queue for publishes of this group; see `Call`. */
  publishes(group: string): RequestCombiner {
    let queue = this.#publishes.get(group);
    if (queue === undefined) {
      queue = this.#combiner();
      this.#publishes.set(group, queue);
    }
    return queue;
  }

  /** Sends a request. Throws `NodeFailure`, or the reason with which `signal` was aborted. */
  async request(request: ChannelRequest): Promise<ChannelResponse> {
    const { method, path, body, timeoutMs, signal } = request;
    signal?.throwIfAborted();
    const headers: string[] = [];
    for (const name in request.headers) headers.push(name, request.headers[name] ?? '');
    const client = request.isLongPoll === true ? this.#longPolls : this.#calls[method];
    const call = new JsonCall(this, client, { method, path, headers, body, upgrade: false });
    const abort = (): void => call.abort(signal?.reason);
    const timer = setTimeout(() => {
      call.abort(new NodeFailure('timeout', `${this.url} did not respond within ${Math.ceil(timeoutMs)} ms`));
    }, timeoutMs).unref();
    signal?.addEventListener('abort', abort);
    const leaveHost = this.#whenVanished(quietCallMs, () =>
      call.abort(this.#vanished(call.isSent ? 'timeout' : 'refused')),
    );
    try {
      return await call.response;
    } finally {
      clearTimeout(timer);
      leaveHost();
      signal?.removeEventListener('abort', abort);
    }
  }

  /** Opens a stream. Aborting `signal` ends it at any time. Throws like `request`. */
  async open(
    path: string,
    headers: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): Promise<Dispatcher.ResponseData> {
    const controller = new AbortController();
    const end = (): void => controller.abort(signal.reason);
    signal.addEventListener('abort', end, { once: true });
    if (signal.aborted) end();
    const leaveHost = this.#whenVanished(quietStreamMs, () => controller.abort(this.#vanished('timeout')));
    const leave = (): void => {
      leaveHost();
      signal.removeEventListener('abort', end);
    };
    try {
      const opening = this.#streams.request({ method: 'GET', path, headers, signal: controller.signal });
      const response = await unlessAborted(opening, controller.signal);
      response.body.once('close', leave);
      return response;
    } catch (error) {
      leave();
      if (signal.aborted) throw signal.reason;
      throw failureOf(this.url, controller.signal.aborted ? controller.signal.reason : error);
    }
  }

  /** Waits for open calls and closes streams immediately. */
  async close(): Promise<void> {
    await Promise.all([
      this.#calls.GET.close(),
      this.#calls.POST.close(),
      this.#longPolls.close(),
      this.#streams.destroy(),
    ]);
    this.host.stop();
  }

  #combiner(combination?: Combination): RequestCombiner {
    const send = (request: ChannelRequest): Promise<ChannelResponse> => this.request(request);
    return new RequestCombiner(send, this.#clock, combination, () => this.#calls.POST.dispatchNow());
  }

  /** Checks every `everyMs` whether the host has vanished, and then calls `listener`. The returned function stops the checks. */
  #whenVanished(everyMs: number, listener: () => void): () => void {
    const check = (): void => {
      if (this.host.vanished) listener();
      else this.host.suspect();
    };
    const timer = setInterval(check, everyMs).unref();
    // `HostWatch` keeps testing a vanished host by itself, so calls need not wait for it.
    if (this.host.vanished) listener();
    return () => clearInterval(timer);
  }

  #vanished(kind: NodeFailure['kind']): NodeFailure {
    return new NodeFailure(kind, `the host of ${this.url} has vanished`);
  }
}

/** Rejects immediately when `signal` is aborted. undici would report the abort only after it has opened a connection or failed to. */
function unlessAborted<Value>(value: Promise<Value>, signal: AbortSignal): Promise<Value> {
  const aborted = new Promise<never>((_resolve, reject) => {
    const report = (): void => reject(signal.reason);
    signal.addEventListener('abort', report, { once: true });
    if (signal.aborted) report();
  });
  return Promise.race([value, aborted]);
}
