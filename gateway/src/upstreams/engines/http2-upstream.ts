import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  constants,
  type SecureClientSessionOptions,
} from 'node:http2';
import { addAbortSignal, Readable } from 'node:stream';
import { guardedLookup } from '@grapevine/shared/http/forbidden-target.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type {
  HttpRequestOptions,
  OutgoingRequest,
  ReceivedHeaders,
  ResponseSink,
} from '@grapevine/shared/http-client/exchange.ts';
import { headersByName } from '../../http/headers-by-name.ts';
import type { Upstream } from './upstream.ts';

/**
 * Maximum number of concurrent requests on one connection, if the upstream allows as many. More requests open another
 * connection, because all requests on a connection wait while one lost packet is sent again.
 */
const maxStreams = 100;
/**
 * A connection is replaced after this id of a stream. Ids end at 2^31 (RFC 9113 section 5.1.1), and Node would then
 * keep the connection open and fail all later requests on it.
 */
const lastStreamId = 2 ** 30;
/**
 * A connection is also replaced after this many cancelled requests. Servers treat the gateway as one client, and
 * servers built on nghttp2 close its connection after 1,000 cancellations, with the streams of all other callers.
 */
const maxCancelled = 500;
/** A new connection after a pause costs a few milliseconds; an idle connection costs both sides memory. */
const idleMs = 60_000;
/**
 * The flow-control windows: how much of a response may be in transit, for each request and for the whole connection.
 * Node's default of 64 KB would limit responses from another data centre to a few megabytes per second.
 */
const streamWindowBytes = 256 * 1024;
const connectionWindowBytes = 4 * 1024 * 1024;

export interface Http2UpstreamOptions {
  /** Longest time to open a connection, in milliseconds. */
  readonly connectMs: number;
  /** Certificates for an https URL, instead of the system's certificates. */
  readonly tls: MutualTls | undefined;
}

/** Sends requests by HTTP/2, which gRPC needs: with TLS for an https URL, else by prior knowledge. */
export class Http2Upstream implements Upstream {
  readonly #url: string;
  readonly #options: Http2UpstreamOptions;
  readonly #connections = new Set<Connection>();

  constructor(url: string, options: Http2UpstreamOptions) {
    this.#url = url;
    this.#options = options;
  }

  send(request: HttpRequestOptions, sink: ResponseSink): OutgoingRequest {
    const connection = this.#connections.values().find(({ hasCapacity }) => hasCapacity) ?? this.#open();
    try {
      return new Http2Exchange(connection.request(request), request.body, sink);
    } catch (error) {
      // Node checks the headers before it sends anything.
      sink.failed(error as Error, false);
      return { sent: false, cancel: () => {} };
    }
  }

  /** What the open connections have received, in bytes. */
  get bytesRead(): number {
    return this.#connections.values().reduce((sum, connection) => sum + connection.bytesRead, 0);
  }

  /** Closes all connections. The next request opens a new connection. */
  destroy(): void {
    // Without an error, Node ends open responses as if they were complete.
    for (const { session } of this.#connections) session.destroy(new Error('The gateway closed the connection.'));
  }

  /**
   * Sends a PING, whose reply increases `bytesRead`. Use this method rarely: servers of gRPC close connections with
   * frequent PINGs.
   */
  ping(): void {
    for (const { session } of this.#connections) if (!session.destroyed) session.ping(() => {});
  }

  #open(): Connection {
    const connection = new Connection(this.#url, this.#options);
    this.#connections.add(connection);
    connection.session.once('close', () => this.#connections.delete(connection));
    return connection;
  }
}

class Connection {
  readonly session: ClientHttp2Session;
  #open = 0;
  #limit = maxStreams;
  #cancelled = 0;
  #isUsedUp = false;

  constructor(url: string, { connectMs, tls }: Http2UpstreamOptions) {
    // The options for the connection itself are missing in the type.
    const options = {
      ...(url.startsWith('https:') ? tls?.credentials : undefined),
      lookup: guardedLookup,
      settings: { enablePush: false, initialWindowSize: streamWindowBytes },
      strictSingleValueFields: false,
    } as SecureClientSessionOptions;
    const session = connect(url, options);
    this.session = session;
    const connecting = setTimeout(() => session.destroy(new Error('The connection timed out.')), connectMs);
    session.once('connect', () => {
      clearTimeout(connecting);
      // Node also emits this event for a session that was destroyed while it connected.
      if (!session.destroyed) session.setLocalWindowSize(connectionWindowBytes);
    });
    session.once('close', () => clearTimeout(connecting));
    session.on('remoteSettings', ({ maxConcurrentStreams = maxStreams }) => {
      this.#limit = Math.min(maxStreams, maxConcurrentStreams);
    });
    // A callback of `setTimeout` would be called only once.
    session.setTimeout(idleMs);
    session.on('timeout', () => {
      if (this.#open === 0) session.close();
    });
    // Each request reports the error too.
    session.on('error', () => {});
  }

  get hasCapacity(): boolean {
    return this.#open < this.#limit && !this.#isUsedUp && !this.session.closed && !this.session.destroyed;
  }

  get bytesRead(): number {
    return this.session.destroyed ? 0 : this.session.socket.bytesRead;
  }

  request({ method, path, headers, body }: HttpRequestOptions): ClientHttp2Stream {
    // The authority follows from the URL. `te` says that trailers are understood; some gRPC servers insist on it.
    const list = [':method', method, ':path', path, 'te', 'trailers', ...headers];
    const stream = this.session.request(list, { endStream: body === undefined });
    this.#open++;
    this.#isUsedUp ||= (stream.id ?? 0) > lastStreamId;
    stream.once('close', () => {
      if (stream.rstCode === constants.NGHTTP2_CANCEL && ++this.#cancelled >= maxCancelled) this.#isUsedUp = true;
      if (--this.#open === 0 && this.#isUsedUp) this.session.close();
    });
    return stream;
  }
}

/** Translates the events of one request into the calls of `ResponseSink`. */
class Http2Exchange implements OutgoingRequest {
  readonly #stream: ClientHttp2Stream;
  readonly #body: HttpRequestOptions['body'];
  #sink: ResponseSink | undefined;
  #trailers: ReceivedHeaders | undefined = undefined;
  #error: Error | undefined = undefined;
  /** Whether the upstream has marked the end of its response (END_STREAM). */
  #isComplete = false;

  constructor(stream: ClientHttp2Stream, body: HttpRequestOptions['body'], sink: ResponseSink) {
    this.#stream = stream;
    this.#body = body;
    this.#sink = sink;
    stream.on('headers', (headers, _flags, lines) => {
      const status = headers[':status'] ?? 0;
      if (status !== constants.HTTP_STATUS_CONTINUE) this.#sink?.interim(status, withoutPseudo(lines));
    });
    stream.on('response', (headers, _flags, lines) => {
      this.#sink?.started(headers[':status'] ?? 0, withoutPseudo(lines), stream);
    });
    stream.on('data', (chunk: Buffer) => this.#sink?.received(chunk));
    stream.on('trailers', (_trailers, _flags, lines) => {
      this.#trailers = withoutPseudo(lines);
    });
    onEndStream(stream, () => {
      this.#isComplete = true;
    });
    stream.on('end', () => this.#onEnd());
    stream.on('error', (error) => {
      this.#error = error;
    });
    stream.on('close', () => this.#fail(this.#error ?? new Error(`reset with code ${stream.rstCode}`)));
    if (!(body instanceof Readable)) {
      if (body !== undefined) stream.end(body);
      return;
    }
    // An upstream may stop an upload after its response (RFC 9113 section 8.1). Another write would destroy what is
    // still unread.
    stream.once('aborted', () => body.unpipe(stream));
    // Without a connection, the body stays unread for another attempt.
    if (stream.pending) stream.once('ready', () => body.pipe(stream));
    else body.pipe(stream);
  }

  /** A refused request has reached the upstream, but not its application (RFC 9113 section 8.7). */
  get sent(): boolean {
    return !this.#stream.pending && this.#stream.rstCode !== constants.NGHTTP2_REFUSED_STREAM;
  }

  cancel(): void {
    if (this.#sink === undefined) return;
    this.#finish();
    this.#reset();
  }

  #onEnd(): void {
    if (!this.#isComplete || this.#stream.rstCode !== constants.NGHTTP2_NO_ERROR) return;
    this.#sink?.ended(this.#trailers);
    this.#finish();
    if (!this.#stream.writableEnded) this.#reset();
  }

  /** Resets the stream with CANCEL. `close` would first end the request's body, which would then look complete. */
  #reset(): void {
    addAbortSignal(AbortSignal.abort(), this.#stream);
  }

  #fail(error: Error): void {
    const { cause = error } = error;
    this.#sink?.failed(cause as Error, this.sent);
    this.#finish();
  }

  /** An upstream can respond before it has read the whole body. The rest is discarded. */
  #finish(): void {
    this.#sink = undefined;
    if (this.#body instanceof Readable && !this.#stream.pending) this.#body.destroy();
  }
}

/**
 * Calls `listener` when the peer ends its side of the stream. Node emits `end` after a reset with NO_ERROR too; the
 * only difference is that Node has then closed the stream before it pushes the end.
 */
function onEndStream(stream: ClientHttp2Stream, listener: () => void): void {
  const push = stream.push.bind(stream);
  stream.push = (chunk) => {
    if (chunk === null && !stream.closed) listener();
    return push(chunk);
  };
}

function withoutPseudo(lines: readonly string[]): ReceivedHeaders {
  const { ':status': _status, ...others } = headersByName(lines);
  return others;
}
