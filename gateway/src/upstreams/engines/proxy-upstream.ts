import { type ClientRequest, type Agent as HttpAgent, IncomingMessage, ServerResponse } from 'node:http';
import { Socket } from 'node:net';
import { Readable } from 'node:stream';
import type { HttpRequestOptions, OutgoingRequest, ResponseSink } from '@grapevine/shared/http-client/exchange.ts';
import { createProxyMiddleware, type RequestHandler } from 'http-proxy-middleware';
import type { buildConnector } from 'undici';
import { headersByName } from '../../http/headers-by-name.ts';
import { agentFor } from './connecting-agent.ts';
import type { Upstream } from './upstream.ts';

/**
 * The engine `proxy`: sends requests with http-proxy-middleware. The library ends a request and its response together
 * with the upstream's, so each attempt has its own pair. With the client's pair, nothing could be retried, hedged or
 * shared by the cache.
 */
export class ProxyUpstream implements Upstream {
  readonly #host: string;
  readonly #agent: HttpAgent;
  readonly #proxy: RequestHandler<ProxiedRequest>;

  /** Only the origin of `url` is used. An idle connection is closed after `idleMs`. */
  constructor(url: string, connect: buildConnector.connector, idleMs: number) {
    const target = new URL('/', url);
    this.#host = target.host;
    this.#agent = agentFor(target, connect, idleMs);
    this.#proxy = createProxyMiddleware<ProxiedRequest>({
      target,
      agent: this.#agent,
      selfHandleResponse: true,
      // The library parses `url`, and gives up on a raw path such as `//a%2Fb`, whose start the library mistakes for a
      // host.
      pathRewrite: (_url, request) => request.target,
      // The default plugins would log, and respond to errors in plain text.
      ejectPlugins: true,
      plugins: [
        (proxy) => {
          proxy.on('proxyReq', (outgoing, request, _response, options) => {
            options.buffer = request.onConnected(outgoing);
          });
          proxy.on('proxyRes', (response, request) => request.onResponse(response));
          proxy.on('error', (error, request) => request?.fail(error));
          proxy.on('econnreset', (error, request) => request.fail(error));
        },
      ],
    });
  }

  send(options: HttpRequestOptions, sink: ResponseSink): OutgoingRequest {
    const request = new ProxiedRequest(options, this.#host, sink);
    // The event loop first reads the idle connections. Otherwise the request could be sent on a connection that the
    // server has already closed, or could mistake data that the server sent earlier for its response.
    setImmediate(() => request.start(this.#proxy));
    return request;
  }

  destroy(): void {
    this.#agent.destroy();
  }
}

/** A dummy socket that http-proxy-middleware gets instead of the client's connection, which it must not close. */
const closedSocket = new Socket().destroy();

/** The request of one attempt. Reports to a `ResponseSink` what the library does with the request. */
class ProxiedRequest extends IncomingMessage implements OutgoingRequest {
  sent = false;
  /** The path and query to send. */
  readonly target: string;
  readonly #body: HttpRequestOptions['body'];
  /**
   * Whether the client has stated the length of its body. The library adds a length of 0 to a DELETE without a length.
   */
  readonly #hasLength: boolean;
  readonly #closesConnection: boolean;
  /** Undefined once the attempt has ended. */
  #sink: ResponseSink | undefined;
  #outgoing: ClientRequest | undefined;
  #response: IncomingMessage | undefined;

  /** `host` is sent unless `headers` has a `Host`. */
  constructor(
    { method, path, headers, body, upgrade, closesConnection = false }: HttpRequestOptions,
    host: string,
    sink: ResponseSink,
  ) {
    super(closedSocket);
    this.#body = body;
    this.#closesConnection = closesConnection;
    this.#sink = sink;
    this.method = method;
    this.url = '/';
    this.target = path;
    this.headers = headersByName(headers);
    // Node accepts only a string here.
    this.headers.host = String(this.headers.host ?? host);
    this.#hasLength = this.headers['content-length'] !== undefined;
    if (upgrade) Object.assign(this.headers, { connection: 'upgrade', upgrade: 'websocket' });
    else if (closesConnection) this.headers.connection = 'close';
    if (body !== undefined && !(body instanceof Readable)) {
      this.headers['content-length'] = String(Buffer.byteLength(body));
    }
  }

  /**
   * Writes a buffered body directly. http-proxy-middleware calls `pipe` even for such a body, and a real pipe would
   * cost a dozen listeners and several ticks.
   */
  override pipe<Outgoing extends NodeJS.WritableStream>(outgoing: Outgoing): Outgoing {
    const body = this.#body;
    // With a string, or with `end(body)`, Node would change the encoding of the headers.
    if (body !== undefined && !(body instanceof Readable))
      outgoing.write(typeof body === 'string' ? Buffer.from(body) : body);
    return outgoing.end();
  }

  start(proxy: RequestHandler<ProxiedRequest>): void {
    const fail = (error: unknown): void => this.fail(error as Error);
    if (this.#sink !== undefined) proxy(this, new ServerResponse(this), fail).catch(fail);
  }

  /** Returns the body to send. Until now, a streamed body has stayed unread for another attempt. */
  onConnected(outgoing: ClientRequest): Readable {
    this.#outgoing = outgoing;
    if (this.#sink === undefined) {
      outgoing.destroy();
      return this;
    }
    this.sent = true;
    outgoing.on('information', ({ statusCode, headers }) => {
      if (statusCode !== 100) this.#sink?.interim(statusCode, headers);
    });
    if (this.headers.upgrade !== undefined) outgoing.on('upgrade', (...upgrade) => this.#onUpgrade(...upgrade));
    // Node closes without a response or an error after a switch of protocols that the request did not ask for.
    outgoing.on('close', () => this.#sink && this.fail(new Error('the connection was closed')));
    if (!(this.#body instanceof Readable)) return this;
    if (!this.#hasLength) {
      // Node would send the body of a DELETE or GET without framing, and the upstream would read it as another request.
      outgoing.removeHeader('content-length');
      outgoing.setHeader('transfer-encoding', 'chunked');
    }
    return this.#body;
  }

  onResponse(response: IncomingMessage): void {
    const { statusCode = 0 } = response;
    if (statusCode < 200) {
      this.fail(new Error(`the final response has the status ${statusCode}`));
      return;
    }
    this.#response = response;
    const mustClose = this.#closesConnection || this.#mayLeaveBytes(response);
    if (this.#outgoing !== undefined && mustClose) this.#outgoing.shouldKeepAlive = false;
    // `headers` has only the first line of some repeated headers.
    this.#sink?.started(statusCode, headersByName(response.rawHeaders), response);
    response.on('data', (chunk: Buffer) => this.#sink?.received(chunk));
    response.on('end', () => this.#end()?.ended());
  }

  fail(error: NodeJS.ErrnoException): void {
    const response = this.#response;
    // A response that has arrived completely no longer needs its connection.
    if (response?.complete === true || (error.code === 'ECONNRESET' && endsWithReset(response))) return;
    const sink = this.#sink;
    this.cancel();
    sink?.failed(error, this.sent);
  }

  cancel(): void {
    if (this.#end() !== undefined) this.#outgoing?.destroy();
  }

  #onUpgrade({ headersDistinct }: IncomingMessage, socket: Socket, firstBytes: Buffer): void {
    // An error before the receiver listens would end the process. `close` follows.
    socket.setTimeout(0).on('error', () => {});
    if (firstBytes.length > 0) socket.unshift(firstBytes);
    this.#end()?.upgraded(headersDistinct, socket.pause());
  }

  /** Whether the upstream might still send something that the next request would mistake for its own response. */
  #mayLeaveBytes(response: IncomingMessage): boolean {
    if (this.method === 'HEAD') return true;
    return response.statusCode === 204 && Number(response.headers['content-length']) > 0;
  }

  /**
   * Returns the sink for its last call. An upstream can respond before it has read the whole body; the rest is
   * discarded.
   */
  #end(): ResponseSink | undefined {
    const sink = this.#sink;
    this.#sink = undefined;
    if (this.#body instanceof Readable && this.sent) this.#body.destroy();
    return sink;
  }
}

/**
 * Simple servers send an error without a length, and then reset the connection because they have not read the body of
 * the request.
 */
function endsWithReset(response: IncomingMessage | undefined): boolean {
  if (response === undefined || (response.statusCode ?? 0) < 400) return false;
  return (response.headers['content-length'] ?? response.headers['transfer-encoding']) === undefined;
}
