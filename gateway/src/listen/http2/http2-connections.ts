import type { Server } from 'node:http';
import { constants, createServer, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { AddressLimit } from '../../limit/address-limit.ts';
import type { WarnClosed } from '../../limit/closed-connections.ts';
import { keepsUploading } from '../../limit/upload-progress.ts';
import { rpcProtocolOf } from '../../rpc/rpc-protocol.ts';
import type { EdgeApp, ErrorHandler } from '../edge-app.ts';
import { Http2Request, Http2Response } from './http2-exchange.ts';
import { sendShutdownNotice } from './shutdown-notice.ts';

/**
 * Node's limits for one connection. A client that exceeds one of the first two limits gets a reset of the request; the
 * other limits end the connection.
 */
const limits = {
  settings: {
    /**
     * Requests and streams at once. All tabs of a browser share a connection, and a service may have hundreds of
     * subscriptions on one connection. Each stream takes about 10 KB.
     */
    maxConcurrentStreams: 1_000,
    /** Headers of one request. More than the gateway accepts, so that clients get an error that says why. */
    maxHeaderListSize: 48 * 1024,
  },
  /** Header lines of one request. Browsers send each cookie as a separate line. */
  maxHeaderListPairs: 512,
  /** Memory in MB for headers and for data that waits to be sent: 16 KB per request. */
  maxSessionMemory: 16,
  /**
   * Requests that a client may cancel: this many at once, and in the long run this many per second. Leaving a page
   * cancels all requests of that page. Without a limit, a client could start and cancel any number of requests ("rapid
   * reset").
   */
  streamResetBurst: 1_000,
  streamResetRate: 33,
  /** Entries of one SETTINGS frame. There are fewer than ten kinds. */
  maxSettings: 32,
};
/** The largest value that Node takes for its limits. */
const unlimited = 2 ** 32 - 1;
/**
 * A trusted proxy sends the requests of many clients over one connection. The limits that one client could use up are
 * lifted there, or that client could cut off all other clients. The limit of concurrent requests stays, because proxies
 * then open another connection.
 */
const proxyLimits = {
  ...limits,
  maxSessionMemory: unlimited,
  streamResetBurst: unlimited,
  streamResetRate: unlimited,
  maxSessionInvalidFrames: unlimited,
  maxSessionRejectedStreams: unlimited,
};
/**
 * PING and SETTINGS frames that a client may send at once, and in the long run per second. Each of these frames needs a
 * response, but rate limits count only requests. Clients of gRPC send a PING for every round trip while they measure
 * the bandwidth. Trusted proxies have no limit, because some proxies send a PING with each cancelled request.
 */
const controlFrameBurst = 20_000;
const controlFrameRate = 5_000;
/** Longest interval between two checks of all connections. */
const checkMs = 1_000;
/** Time after the response for a client to notice that the rest of its request is not needed. */
const discardMs = 5_000;
/**
 * The flow-control windows: how much of a request may be in transit. Node's default of 64 KB would limit uploads from
 * far away to 1 MB/s.
 */
const connectionWindowBytes = 1024 * 1024;
const streamWindowBytes = 256 * 1024;
/** A proxy's connection has capacity for 64 uploads at full speed, instead of four. */
const proxyWindowBytes = 64 * streamWindowBytes;

/** Time until no worker accepts connections any more. Clients that are sent away before that could come back. */
const portClosedMs = 100;

/** Timeouts in milliseconds, as in the server for HTTP/1.1. The values can change at any time. */
type ConnectionTimeouts = Readonly<Pick<Server, 'keepAliveTimeout' | 'requestTimeout'>>;

/** A request whose body has not arrived completely. */
interface OpenUpload {
  readonly stream: ServerHttp2Stream;
  readonly request: Http2Request;
  readonly response: Http2Response;
  /** Whether the response is complete. */
  isAnswered: boolean;
  /** The number of checks since the request began, since its last sufficient progress, or since its response. */
  checks: number;
}

function isCall({ request }: OpenUpload): boolean {
  return rpcProtocolOf(request.headers) !== undefined;
}

class Connection {
  readonly socket: Socket;
  readonly uploads = new Set<OpenUpload>();
  openStreams = 0;
  /** Recent PING and SETTINGS frames. Every check subtracts the allowed rate. */
  controlFrames = 0;
  /** The number of checks since the connection's last request ended. */
  idleChecks = 0;
  /**
   * The number of checks with an open call since the client last sent anything. `bytesRead` is what the client had sent
   * by then.
   */
  silentChecks = 0;
  bytesRead = 0;

  constructor(socket: Socket) {
    this.socket = socket;
  }
}

/**
 * Serves the connections of clients that speak HTTP/2. This class does not listen, because HTTP/1.1 uses the same port.
 */
export class Http2Connections {
  readonly #forClients: Http2Server;
  readonly #forProxies: Http2Server;
  readonly #warnClosed: WarnClosed;
  readonly #app: EdgeApp;
  readonly #onError: ErrorHandler;
  /** With HTTP/1.1, the limit for connections also limits the open requests of an address. */
  readonly #requests: AddressLimit;
  readonly #connections = new Map<ServerHttp2Session, Connection>();
  #checks: NodeJS.Timeout | undefined = undefined;
  #timers: readonly NodeJS.Timeout[] = [];
  #isDraining = false;

  constructor(app: EdgeApp, onError: ErrorHandler, requests: AddressLimit, warnClosed: WarnClosed) {
    this.#app = app;
    this.#onError = onError;
    this.#requests = requests;
    this.#warnClosed = warnClosed;
    const settings = { ...limits.settings, initialWindowSize: streamWindowBytes };
    this.#forClients = createServer({ ...limits, settings, strictSingleValueFields: false });
    this.#forProxies = createServer({ ...proxyLimits, settings, strictSingleValueFields: false });
  }

  /** Starts to close idle connections and to reject slow requests. */
  watch(timeouts: ConnectionTimeouts): void {
    const intervalMs = Math.min(checkMs, timeouts.requestTimeout);
    this.#checks = setInterval(() => this.#check(timeouts, intervalMs), intervalMs).unref();
  }

  /** Takes a connection over, with the bytes that its client has sent so far. */
  serve(socket: Socket): void {
    // Requests by HTTP/2 end separately, so a client that closes its side has disconnected.
    socket.once('end', () => socket.destroy());
    const isProxy = this.#requests.isTrusted(socket.remoteAddress);
    const server = isProxy ? this.#forProxies : this.#forClients;
    server.once('session', (session) => this.#open(session, new Connection(socket), isProxy));
    server.emit('connection', socket);
  }

  /**
   * Asks clients to use other connections for their next requests (GOAWAY). Requests that are already on their way are
   * served for `graceMs`: proxies cannot retry all requests. Then each connection closes after its last request.
   */
  drain(graceMs: number): void {
    const ask = (): void => {
      for (const [session, { socket }] of this.#connections) {
        if (!session.closed && !sendShutdownNotice(socket)) session.close();
      }
    };
    const close = (): void => {
      this.#isDraining = true;
      for (const session of this.#connections.keys()) session.close();
    };
    this.#timers = [setTimeout(ask, Math.min(portClosedMs, graceMs / 2)), setTimeout(close, graceMs)];
  }

  /** Closes all connections, including connections in use. */
  close(): void {
    clearInterval(this.#checks);
    for (const timer of this.#timers) clearTimeout(timer);
    for (const { socket } of this.#connections.values()) socket.destroy();
  }

  #open(session: ServerHttp2Session, connection: Connection, isProxy: boolean): void {
    const { remoteAddress } = connection.socket;
    this.#connections.set(session, connection);
    session.once('close', () => this.#connections.delete(session));
    session.on('error', ({ code }: NodeJS.ErrnoException) => {
      // Node does not say which of its limits was exceeded.
      if (code !== 'ERR_HTTP2_ERROR' && code !== 'ERR_HTTP2_TOO_MANY_INVALID_FRAMES') return;
      this.#warnClosed('cancelled requests or invalid frames of HTTP/2', remoteAddress);
    });
    session.setLocalWindowSize(isProxy ? proxyWindowBytes : connectionWindowBytes);
    const countFrame = (): void => {
      if (isProxy || ++connection.controlFrames <= controlFrameBurst) return;
      this.#warnClosed('PING and SETTINGS frames', remoteAddress);
      session.destroy(new Error('too many control frames'), constants.NGHTTP2_ENHANCE_YOUR_CALM);
    };
    session.on('ping', countFrame);
    session.on('remoteSettings', countFrame);
    session.on('stream', (stream, headers, _flags, rawHeaders) => {
      // The error needs no handling, because the event `close` follows.
      stream.on('error', () => {});
      // The request was cancelled before it was handled.
      if (stream.closed || stream.destroyed) return void stream.destroy();
      const request = new Http2Request(stream, headers, rawHeaders, connection.socket);
      const response = new Http2Response(stream);
      this.#track(connection, { stream, request, response, isAnswered: false, checks: 0 });
      if (this.#isDraining) session.close();
      // The client waits for this interim response before it sends the body (RFC 9110 section 10.1.1). Node sends it
      // only for HTTP/1.1.
      if (headers.expect?.toLowerCase() === '100-continue') stream.additionalHeaders({ ':status': 100 });
      const leave = this.#requests.open(connection.socket.remoteAddress);
      if (leave === undefined) {
        const message = 'This address has too many open requests.';
        this.#onError(new GrapevineError('RATE_LIMITED', message, { retryAfterSeconds: 1 }), request, response);
        return;
      }
      stream.once('close', leave);
      this.#app(request, response);
    });
  }

  #track(connection: Connection, upload: OpenUpload): void {
    const { stream, request } = upload;
    connection.openStreams++;
    connection.idleChecks = 0;
    if (!stream.endAfterHeaders) {
      connection.uploads.add(upload);
      stream.once('end', () => connection.uploads.delete(upload));
    }
    stream.once('close', () => {
      connection.openStreams--;
      connection.uploads.delete(upload);
      request.context.finish();
    });
  }

  /**
   * Checks the limits and timeouts of all connections. Timeouts are measured in checks instead of elapsed time, so that
   * after a stall of the event loop, waiting data is read before a client is treated as silent.
   */
  #check({ keepAliveTimeout, requestTimeout }: ConnectionTimeouts, intervalMs: number): void {
    const allowedFrames = (controlFrameRate * intervalMs) / 1_000;
    for (const [session, connection] of this.#connections) {
      connection.controlFrames = Math.max(0, connection.controlFrames - allowedFrames);
      if (connection.openStreams === 0 && ++connection.idleChecks * intervalMs > keepAliveTimeout) session.close();
      for (const upload of connection.uploads) this.#checkUpload(upload, requestTimeout, intervalMs);
      this.#checkCalls(session, connection, requestTimeout / intervalMs);
    }
  }

  /**
   * The client of a call may send messages for any time, so only a PING shows that the client has stalled, for example
   * behind a proxy that keeps the connection open. A stream of jobs would otherwise use up the attempts of its jobs.
   * `timeoutChecks`: the timeout as a number of checks.
   */
  #checkCalls(session: ServerHttp2Session, connection: Connection, timeoutChecks: number): void {
    if (session.closed || session.destroyed || !connection.uploads.values().some(isCall)) return;
    const { socket } = connection;
    // Any bytes count: the response to a PING may wait behind a slow upload.
    connection.silentChecks = socket.bytesRead === connection.bytesRead ? connection.silentChecks + 1 : 0;
    connection.bytesRead = socket.bytesRead;
    const pingAt = Math.ceil(timeoutChecks / 3);
    if (connection.silentChecks === pingAt) session.ping(() => {});
    else if (connection.silentChecks > Math.max(pingAt, timeoutChecks)) socket.destroy();
  }

  #checkUpload(upload: OpenUpload, requestTimeout: number, intervalMs: number): void {
    const { stream, request, response } = upload;
    if (response.hasEnded && !upload.isAnswered) {
      upload.isAnswered = true;
      upload.checks = 0;
    }
    const ms = ++upload.checks * intervalMs;
    if (upload.isAnswered) {
      if (ms <= discardMs) return;
      if (stream.writableEnded) stream.close();
      else stream.end();
    } else if (ms > requestTimeout && !isCall(upload)) {
      if (keepsUploading(request, requestTimeout)) {
        upload.checks = 0;
        return;
      }
      const message = 'The request did not arrive completely within the time allowed.';
      this.#onError(new GrapevineError('REQUEST_TIMEOUT', message), request, response);
      // The stream stays open to discard the rest, which must not complete the request at the upstream.
      request.context.finish();
    }
  }
}
