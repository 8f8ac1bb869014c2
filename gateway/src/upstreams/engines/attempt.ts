import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { HostWatch } from '@grapevine/shared/http/host-watch.ts';
import type { Flow, OutgoingRequest, ReceivedHeaders, ResponseSink } from '@grapevine/shared/http-client/exchange.ts';
import { combinedHeaders } from '../../http/combined-headers.ts';
import { hasRpcMessages } from '../../rpc/rpc-protocol.ts';
import { ClientDisconnected, explainFailure, unreachable } from './failures.ts';
import { IdleTimeouts, TimeoutEntry } from './idle-timeouts.ts';
import type { LinkedSocket } from './links/linked-socket.ts';
import { type RequestBody, StreamedBody } from './request-body.ts';
import type { SignsOfLife } from './signs-of-life.ts';
import type { ResponseReader, ResponseStream, UpstreamResponse } from './upstream-response.ts';

/**
 * Longest response that is buffered until it is complete, and written together with its head. Until something is
 * written, the request can still be retried elsewhere; and one write costs half as much as two. With 4,096 requests in
 * flight, all with incomplete responses, the buffers need 256 MiB.
 */
const maxBufferedBytes = 64 * 1024;

/** Time without data after which a request has stalled. */
const stalledTicks = IdleTimeouts.timeoutTicks(1_000);

/**
 * A response waits this many times as long for its client as for its upstream. The kernel reports progress only when a
 * third of its buffer is free, which can be 1.4 MB. With the default timeout, a client must read 5 kB a second.
 */
const clientTimeoutFactor = 10;

/**
 * Longest time between the head of a call and trailers that are treated as the call's outcome. A subscription may stay
 * silent.
 */
const trailersMs = 250;

/** The instance that gets the request. The attempts of the instance's health checks are not counted as its load. */
export interface AttemptOwner {
  readonly idleTimeouts: IdleTimeouts;
  /** Whether the instance's host can be reached. */
  readonly host: HostWatch;
  readonly life: Pick<SignsOfLife, 'isFrozen' | 'heard' | 'watchStream'>;
  /** A request that should be quick has waited for a second. */
  onStalled?(): void;
  /** The attempt has become a stream, which may stay open for any time. */
  onStream?(request: AttemptedRequest): void;
  /** The connection is free again, or closed. */
  onFinished?(request: AttemptedRequest): void;
}

/** The parts of a request that its attempts need. */
export interface AttemptedRequest {
  readonly body: RequestBody;
  /** Whether the request is a call of gRPC or a similar protocol. */
  readonly isCall: boolean;
  /** Whether the upstream may wait for news before it responds. */
  readonly isLongPoll: boolean;
  /** Whether the upstream is asked to close the connection after its response. */
  readonly closesConnection?: boolean;
  /** When the response must have started, by the monotonic clock. */
  readonly deadlineMs: number;
  /** Whether the client has set a deadline, and the route has no shorter timeout. */
  readonly hasClientDeadline: boolean;
  /** Called for interim responses. */
  readonly onInterim: (status: number, headers: IncomingHttpHeaders) => void;
  /** `endStream` asks the client of a stream to reconnect. */
  readonly client?: { readonly endStream: (() => void) | undefined; readonly responseStartedMs: number | undefined };
}

const noBytes = Buffer.alloc(0);
/**
 * The gateway removes `Transfer-Encoding`, so a body in any other coding would reach the client without a header that
 * names the coding.
 */
const decodedCodings = /^(?:chunked|identity)$/i;

/**
 * One attempt to get a response from one instance. `response` settles exactly once: for a short response when it is
 * complete, for other responses when the head has arrived. `response` rejects with `ClientDisconnected`, or with the
 * error for the client if no retry helps.
 */
export class Attempt extends TimeoutEntry implements ResponseSink, ResponseStream {
  readonly #response = Promise.withResolvers<UpstreamResponse>();
  readonly response = this.#response.promise;
  timeoutTicks: number;
  readonly #owner: AttemptOwner;
  readonly #request: AttemptedRequest;
  readonly #idleTimeoutMs: number;
  /** Longest time without data until the client's response begins. */
  readonly #firstTimeoutMs: number;
  readonly #deadlineTick: number;
  readonly #onWaiting: (() => void) | undefined;
  #outgoing: OutgoingRequest | undefined = undefined;
  /** The response with which `response` settled. */
  settledResponse: UpstreamResponse | undefined = undefined;
  #status = 0;
  #headers: IncomingHttpHeaders = {};
  #trailers: IncomingHttpHeaders | undefined = undefined;
  #flow: Flow | undefined = undefined;
  /** Parts of the body without a reader so far. */
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #isStreaming = false;
  #reader: ResponseReader | undefined = undefined;
  #complete = false;
  #isFinished = false;
  #countsAsStream = false;
  #onNews: (() => void) | undefined = undefined;
  #unwatchStream: (() => void) | undefined = undefined;

  /**
   * `idleTimeoutMs`: longest time without any data. `leftMs`: time until the request's deadline. `onWaiting` is called
   * regularly while the head is overdue.
   */
  constructor(
    owner: AttemptOwner,
    request: AttemptedRequest,
    idleTimeoutMs: number,
    leftMs = Infinity,
    onWaiting?: () => void,
  ) {
    super();
    this.#owner = owner;
    this.#request = request;
    this.#idleTimeoutMs = idleTimeoutMs;
    this.#onWaiting = onWaiting;
    this.#firstTimeoutMs = Math.max(0, Math.ceil(Math.min(idleTimeoutMs, leftMs)));
    this.#deadlineTick = owner.idleTimeouts.tick + IdleTimeouts.timeoutTicks(leftMs);
    this.timeoutTicks = IdleTimeouts.timeoutTicks(this.#firstTimeoutMs);
    owner.idleTimeouts.add(this);
    if (request.isLongPoll) this.#countAsStream();
    if (request.body instanceof StreamedBody) {
      request.body.onProgress(() => this.#recordActivity());
      request.body.once('error', (error) => this.#abort(error));
    }
  }

  /** The request on its way to the instance. It is set after the attempt was created. */
  set outgoing(outgoing: OutgoingRequest) {
    this.#outgoing = outgoing;
    if (this.#isFinished) outgoing.cancel();
  }

  interim(status: number, headers: ReceivedHeaders): void {
    this.#recordReceived();
    // Only the progress of an upload postpones the deadline; an interim response alone does not.
    if (!(this.#request.body instanceof StreamedBody)) {
      this.timeoutTicks = Math.min(this.timeoutTicks, this.#deadlineTick - this.lastActiveTick);
    }
    // HTTP defines no other statuses below 200 (RFC 9110 section 15), and the request did not ask for 101.
    if (status >= 102) this.#request.onInterim(status, combinedHeaders(headers));
    else this.#abort(new GrapevineError('UPSTREAM_FAILED', 'The service behind the gateway does not speak HTTP.'));
  }

  started(status: number, received: ReceivedHeaders, flow: Flow): void {
    this.#recordReceived();
    const headers = combinedHeaders(received, this.#request.isCall);
    if (!decodedCodings.test(headers['transfer-encoding'] ?? 'identity')) {
      const message = 'The service behind the gateway used a transfer coding other than chunked.';
      this.#abort(new GrapevineError('UPSTREAM_FAILED', message));
      return;
    }
    if (headers.connection === 'close' && this.#request.closesConnection !== true) this.#owner.host.suspect();
    this.#status = status;
    this.#headers = headers;
    this.#flow = flow;
    // A 304 has no body, whatever length it states, so there may be no reader that would let the response end.
    if (status === 304) return;
    const length = headers['content-length'];
    if (length === undefined) {
      // A stream of events or messages may be idle for any time, and its head must not wait for the first event or
      // message.
      if (isEventStream(headers) || hasRpcMessages(headers)) {
        this.#owner.idleTimeouts.delete(this);
        this.#countAsStream();
        this.#watchStream(() => this.onQuiet());
      }
      queueMicrotask(() => this.#startStreaming());
    } else if (Number(length) > maxBufferedBytes) {
      this.#startStreaming();
    }
  }

  /** The attempt lasts until the connection closes. */
  upgraded(headers: ReceivedHeaders, socket: Duplex): void {
    this.#watchStream(() => socket.destroy(), socket);
    socket.once('close', () => this.#finish());
    this.#switchTo(socket, combinedHeaders(headers));
  }

  /**
   * Like `upgraded`, for a WebSocket on a link. The attempt lasts until the attempt is cancelled, and the link watches
   * the instance.
   */
  linked(socket: LinkedSocket): void {
    this.#switchTo(socket, {});
  }

  /** Calls `listener` once: at the first part of the body, at its end with the trailers, or if neither comes soon. */
  afterHead(listener: (trailers: IncomingHttpHeaders | undefined) => void): void {
    const onNews = (): void => {
      this.#onNews = undefined;
      clearTimeout(timer);
      listener(this.#trailers);
    };
    const timer = setTimeout(onNews, trailersMs);
    this.#onNews = onNews;
    if (this.#isFinished || this.#bufferedBytes > 0) onNews();
  }

  received(chunk: Buffer): void {
    this.#recordReceived();
    this.#onNews?.();
    if (this.#reader !== undefined) {
      if (!this.#reader.write(chunk)) this.#pause();
      return;
    }
    this.#buffered.push(chunk);
    this.#bufferedBytes += chunk.length;
    if (this.#bufferedBytes > maxBufferedBytes) this.#startStreaming();
  }

  ended(trailers?: ReceivedHeaders): void {
    this.#complete = true;
    this.#trailers = trailers && combinedHeaders(trailers, this.#request.isCall);
    this.#finish();
    if (this.#isStreaming) this.#reader?.end(this.#trailers);
    else this.#respond(this.#bufferedBody());
  }

  failed(error: Error, sent: boolean): void {
    this.#finish();
    if (this.#isStreaming) this.#reader?.abort();
    else this.#response.reject(explainFailure(error, sent));
  }

  pipeTo(reader: ResponseReader): void {
    this.#reader = reader;
    let wantsMore = true;
    for (const chunk of this.#buffered) wantsMore = reader.write(chunk);
    this.#buffered = [];
    if (this.#complete) reader.end(this.#trailers);
    else if (this.#isFinished) reader.abort();
    else if (wantsMore) this.resume();
  }

  resume(): void {
    this.timeoutTicks = IdleTimeouts.timeoutTicks(this.#idleTimeoutMs);
    this.#recordActivity();
    this.#flow?.resume();
  }

  /** Gives up: the client has disconnected, or does not need the rest of the response. */
  cancel(): void {
    if (this.#isFinished) return;
    this.#finish();
    this.#outgoing?.cancel();
    if (!this.#isStreaming) this.#response.reject(new ClientDisconnected('the client went away'));
  }

  /** Ends the attempt before its timeout if the host has vanished or the instance is frozen. */
  onQuiet(): void {
    const { host, life, idleTimeouts } = this.#owner;
    if (!host.vanished && !life.isFrozen) {
      host.quiet();
      if (!this.#isStreaming) this.#onWaiting?.();
      if (!this.#countsAsStream && idleTimeouts.tick - this.lastActiveTick === stalledTicks) this.#owner.onStalled?.();
      return;
    }
    const message = host.vanished
      ? 'The host of the service behind the gateway has vanished.'
      : 'The service behind the gateway has stopped responding.';
    this.#abort(this.#outgoing?.sent === false ? unreachable() : new GrapevineError('UPSTREAM_TIMEOUT', message));
  }

  /** Ends the attempt after its timeout. The error depends on whether the client or the upstream was idle. */
  onTimeout(): void {
    const { body } = this.#request;
    this.#abort(
      body instanceof StreamedBody && body.waitsForClient
        ? new GrapevineError('REQUEST_TIMEOUT', 'The body stopped arriving before it was complete.')
        : new GrapevineError(
            'UPSTREAM_TIMEOUT',
            `The service behind the gateway did not respond for ${this.#firstTimeoutMs} ms.`,
          ),
    );
  }

  #switchTo(socket: Duplex | LinkedSocket, headers: IncomingHttpHeaders): void {
    this.#owner.idleTimeouts.delete(this);
    this.#countAsStream();
    this.#isStreaming = true;
    this.#settle({ status: 101, headers, body: socket });
  }

  /** Streams have no timeout. Calls `end` if the host vanishes or the instance freezes. */
  #watchStream(end: () => void, socket?: Duplex): void {
    const leaveHost = this.#owner.host.whenVanished(end);
    const leaveInstance = this.#owner.life.watchStream(end, socket);
    this.#unwatchStream = () => {
      leaveHost();
      leaveInstance();
    };
  }

  #countAsStream(): void {
    if (this.#countsAsStream || this.#isFinished) return;
    this.#countsAsStream = true;
    this.#owner.onStream?.(this.#request);
  }

  /** The upstream has sent something. */
  #recordReceived(): void {
    this.#owner.host.heard();
    this.#owner.life.heard();
    this.#recordActivity();
  }

  #recordActivity(): void {
    this.lastActiveTick = this.#owner.idleTimeouts.tick;
  }

  /** Turns the response into a stream: its head is delivered now, and its body waits for a reader. */
  #startStreaming(): void {
    if (this.#isStreaming || this.#isFinished) return;
    this.#isStreaming = true;
    this.#pause();
    this.#respond(this);
  }

  #pause(): void {
    this.timeoutTicks = IdleTimeouts.timeoutTicks(clientTimeoutFactor * this.#idleTimeoutMs);
    this.#flow?.pause();
  }

  #respond(body: UpstreamResponse['body']): void {
    this.#settle({ status: this.#status, headers: this.#headers, body, trailers: this.#trailers });
  }

  #settle(response: UpstreamResponse): void {
    this.settledResponse = response;
    this.#response.resolve(response);
  }

  #bufferedBody(): Buffer {
    return this.#buffered.length <= 1 ? (this.#buffered[0] ?? noBytes) : Buffer.concat(this.#buffered);
  }

  #abort(error: Error): void {
    if (this.#isFinished) return;
    this.failed(error, true);
    this.#outgoing?.cancel();
  }

  #finish(): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.#owner.idleTimeouts.delete(this);
    this.#unwatchStream?.();
    this.#onNews?.();
    this.#owner.onFinished?.(this.#request);
  }
}

/** Whether a response consists of server-sent events, which may be idle for any time and do not end by themselves. */
export function isEventStream(headers: IncomingHttpHeaders): boolean {
  return /^text\/event-stream/i.test(headers['content-type'] ?? '');
}
