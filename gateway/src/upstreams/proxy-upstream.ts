import { EventEmitter } from 'node:events';
import { type ClientRequest, Agent as HttpAgent, type IncomingMessage, type ServerResponse } from 'node:http';
import { Agent as HttpsAgent } from 'node:https';
import { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { guardedLookup } from '@grapevine/shared/http/forbidden-target.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { HttpRequestOptions, OutgoingRequest, ResponseSink } from '@grapevine/shared/http-client/exchange.ts';
import { delayWriteErrors } from '@grapevine/shared/http-client/write-errors.ts';
import { createProxyMiddleware, type RequestHandler } from 'http-proxy-middleware';
import type { Upstream } from './upstream.ts';

/** Most idle connections: enough for the usual concurrency, without holding many sockets of an idle service. */
const idleSockets = 256;
/**
 * Shorter than the 5 s after which Node's HTTP servers close idle connections: a request sent on a closing connection
 * is lost.
 */
const idleSocketMs = 4_000;

/**
 * Sends requests with http-proxy-middleware. The library gets placeholders instead of the client's request
 * and response, so that it can neither write to the client's connection nor close it.
 */
export class ProxyUpstream implements Upstream {
  readonly #agent: HttpAgent;
  readonly #proxy: RequestHandler;

  readonly #forgetTls: () => void;

  /** `tls`: certificates for an https URL, if not those of the system. */
  constructor(url: string, tls?: MutualTls) {
    const target = new URL(url);
    const settings = { keepAlive: true, maxFreeSockets: idleSockets, timeout: idleSocketMs, lookup: guardedLookup };
    if (target.protocol === 'https:') {
      const agent = new HttpsAgent({ ...settings, ...tls?.credentials });
      this.#agent = agent;
      // The agent reuses connections only for requests with the same certificates, so later ones open new connections.
      this.#forgetTls = tls?.onChange((credentials) => void Object.assign(agent.options, credentials)) ?? (() => {});
    } else {
      this.#agent = new HttpAgent(settings);
      this.#forgetTls = () => {};
    }
    this.#proxy = createProxyMiddleware({
      target,
      agent: this.#agent,
      changeOrigin: true,
      xfwd: false,
      ws: false,
      selfHandleResponse: true,
      // Matches every path. The default does too, but examines it for each request.
      pathFilter: '',
      // The default plugins would log, respond to errors in plain text, and copy the upstream's connection headers.
      ejectPlugins: true,
      plugins: [
        (proxy) => {
          proxy.on('proxyReq', (outgoing, request) => exchangeOf(request)?.onRequest(outgoing));
          proxy.on('proxyRes', (response, request) => exchangeOf(request)?.onResponse(response));
          proxy.on('error', (error, request) => exchangeOf(request)?.failed(error));
          proxy.on('econnreset', (error, request) => exchangeOf(request)?.failed(error));
        },
      ],
    });
  }

  send(request: HttpRequestOptions, sink: ResponseSink): OutgoingRequest {
    const exchange = new ProxyExchange(request, sink);
    const failed = (error: unknown): void => exchange.failed(error as Error);
    const { incoming, response } = exchange;
    this.#proxy(incoming as unknown as IncomingMessage, response as unknown as ServerResponse, failed).catch(failed);
    return exchange;
  }

  destroy(): void {
    this.#forgetTls();
    this.#agent.destroy();
  }
}

/** The library passes on the request that `send` gave it. */
function exchangeOf(request: IncomingMessage | undefined): ProxyExchange | undefined {
  return (request as unknown as PlaceholderRequest | undefined)?.exchange;
}

/** Translates the proxy's events for one request into those of `ResponseSink`. */
class ProxyExchange implements OutgoingRequest {
  readonly incoming: PlaceholderRequest;
  readonly response = new PlaceholderResponse();
  readonly #body: HttpRequestOptions['body'];
  #sink: ResponseSink | undefined;
  #outgoing: ClientRequest | undefined = undefined;
  #incomingResponse: IncomingMessage | undefined = undefined;
  /** Whether a connection is open, so that parts of the request may have been sent. */
  sent = false;

  constructor(request: HttpRequestOptions, sink: ResponseSink) {
    this.#sink = sink;
    this.#body = request.body;
    this.incoming = new PlaceholderRequest(request, this);
  }

  onRequest(outgoing: ClientRequest): void {
    this.#outgoing = outgoing;
    if (!outgoing.reusedSocket && outgoing.socket !== null) delayWriteErrors(outgoing.socket);
    whenConnected(outgoing, () => {
      this.sent = true;
    });
    if (this.#sink === undefined) outgoing.destroy();
    // Node closes without a response or an error after a switch of protocols that the request did not ask for.
    outgoing.on('close', () => this.#closed());
    outgoing.on('information', ({ statusCode, headers }) => this.#sink?.interim(statusCode, headers));
  }

  onResponse(response: IncomingMessage): void {
    const sink = this.#sink;
    if (sink === undefined) {
      response.destroy();
      return;
    }
    this.#incomingResponse = response;
    // `headers` has only the first line of some repeated headers.
    sink.started(response.statusCode ?? 0, response.headersDistinct, response);
    response.on('data', (chunk: Buffer) => this.#sink?.received(chunk));
    response.on('end', () => {
      this.#sink?.ended();
      this.#finish();
    });
  }

  /** Sends the body. */
  pipeTo(outgoing: ClientRequest): void {
    const body = this.#body;
    if (body instanceof Readable) {
      // Without a connection, the body stays unread for another attempt.
      whenConnected(outgoing, () => body.pipe(outgoing));
      return;
    }
    // With `end(body)`, Node would decode `Content-Disposition` as UTF-8.
    if (body !== undefined) outgoing.write(body);
    outgoing.end();
  }

  failed(error: Error): void {
    // A response that has arrived completely no longer needs its connection.
    if (this.#incomingResponse?.complete === true) return;
    this.#sink?.failed(error, this.sent);
    this.cancel();
  }

  cancel(): void {
    if (this.#sink === undefined) return;
    this.#finish();
    this.#outgoing?.destroy();
    // The proxy treats this as the client's disconnect, and gives up a request that still waits for a connection.
    this.response.emit('close');
  }

  #closed(): void {
    if (this.#sink !== undefined) this.failed(new Error('the connection was closed'));
  }

  /** An upstream can respond before it has read the whole body. The rest is discarded. */
  #finish(): void {
    this.#sink = undefined;
    if (this.#body instanceof Readable && this.sent) this.#body.destroy();
  }
}

/** For a request that has just got its socket. */
function whenConnected({ socket, reusedSocket }: ClientRequest, listener: () => void): void {
  if (reusedSocket || socket === null) listener();
  else socket.once(socket instanceof TLSSocket ? 'secureConnect' : 'connect', listener);
}

/** Never connected, so that nothing the proxy does to the placeholders' socket has an effect. */
const unconnectedSocket = new Socket().destroy();

/**
 * The request as the library sees it. It has only the members that the library uses: a complete `IncomingMessage` and
 * its stream would cost more than the library itself.
 */
class PlaceholderRequest extends EventEmitter {
  readonly exchange: ProxyExchange;
  readonly socket = unconnectedSocket;
  readonly httpVersion = '1.1';
  readonly httpVersionMajor = 1;
  readonly method: string;
  readonly url: string;
  readonly headers: Record<string, string | string[]> = {};

  constructor({ method, path, headers, body }: HttpRequestOptions, exchange: ProxyExchange) {
    super();
    this.exchange = exchange;
    this.method = method;
    this.url = path;
    for (let index = 0; index < headers.length; index += 2) {
      const [name = '', value = ''] = [headers[index], headers[index + 1]];
      const before = this.headers[name];
      this.headers[name] = before === undefined ? value : [before, value].flat();
    }
    if (typeof body === 'string' || Buffer.isBuffer(body))
      this.headers['content-length'] = String(Buffer.byteLength(body));
    // Node frames the body of a DELETE or GET only with one of these headers; otherwise the upstream would read the body
    // as another request.
    else if (body !== undefined && this.headers['content-length'] === undefined) {
      this.headers['transfer-encoding'] = 'chunked';
    }
  }

  /** Called when the outgoing request has a connection. */
  pipe(outgoing: ClientRequest): void {
    this.exchange.pipeTo(outgoing);
  }
}

/** The client's response as the library sees it: already finished, so that the library leaves the upstream's to us. */
class PlaceholderResponse extends EventEmitter {
  readonly finished = true;
  readonly writableFinished = false;
}
