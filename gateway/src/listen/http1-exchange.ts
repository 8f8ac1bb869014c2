import { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { lingeringClose } from '../http/linger.ts';
import { announcedBytes } from '../limit/body-size.ts';
import { type EdgeRequest, type EdgeResponse, RequestContext } from '../request/request-context.ts';
import { afterUpload } from './after-upload.ts';

/** A request by HTTP/1.1 or 1.0. */
export class Http1Request extends IncomingMessage implements EdgeRequest {
  readonly context = new RequestContext();
  // The server sets `method` and `url` before the request is passed on.
  declare method: string;
  declare url: string;

  get body(): Readable {
    return this;
  }

  get hasOpenBody(): boolean {
    return this.headers['transfer-encoding'] !== undefined;
  }
}

export class Http1Response extends ServerResponse<Http1Request> implements EdgeResponse {
  constructor(request: Http1Request) {
    super(request);
    // The event is emitted only once anyway. `once` would allocate an extra function for every response.
    this.on('close', finishRequest);
  }

  get bytesWritten(): number {
    return this.req.socket.bytesWritten;
  }

  // Node calls this method for every response, with one of several lists of arguments.
  override writeHead(...head: unknown[]): this {
    if (!this.req.complete) prepareEarlyResponse(this.req, this);
    // Node would keep the reason phrase of a head that it has rejected.
    this.statusMessage = '';
    Reflect.apply(super.writeHead, this, head);
    return this;
  }

  /** Headers have one character per byte, but Node writes a head without a body in the socket's default encoding. */
  override flushHeaders(): void {
    this.req.socket.setDefaultEncoding('latin1');
    super.flushHeaders();
    this.req.socket.setDefaultEncoding('utf8');
  }

  /**
   * HTTP/1.0 has no chunks, so a client would take a normal close for the end of the body. The connection is therefore
   * reset. TLS needs no reset, because it marks a clean end itself.
   */
  override destroy(error?: Error): this {
    const { httpVersion, socket } = this.req;
    if (httpVersion === '1.0' && !(socket instanceof TLSSocket) && !socket.destroyed) socket.resetAndDestroy();
    return super.destroy(error);
  }

  endWithTrailers(): void {
    this.end();
  }
}

function finishRequest(this: Http1Response): void {
  this.req.context.finish();
}

/**
 * Lets the client receive a response although its request has not arrived completely. Call this function before the
 * head of the response is written.
 */
function prepareEarlyResponse(request: EdgeRequest, response: Pick<ServerResponse, 'shouldKeepAlive'>): void {
  if (!request.hasOpenBody && announcedBytes(request) === 0) return;
  const { headers, socket } = request;
  // After the body of a request with `Upgrade`, Node's parser drops the next request if both arrive together.
  if (headers.upgrade !== undefined) response.shouldKeepAlive = false;
  // Node calls `destroySoon` after the last response. The original method closes the connection with unread data, which
  // resets the connection.
  socket.destroySoon = () => {
    const close = (): void => {
      if (socket.destroyed) return;
      // What follows is not a request any more.
      socket.removeAllListeners('data');
      lingeringClose(socket);
    };
    if (request.complete) close();
    else afterUpload(request.body, close);
  };
}
