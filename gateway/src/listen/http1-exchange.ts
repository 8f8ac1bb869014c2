import { IncomingMessage, ServerResponse } from 'node:http';
import type { Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { type EdgeRequest, type EdgeResponse, RequestContext } from '../request/request-context.ts';
import { prepareEarlyResponse } from './early-response.ts';

/** A request by HTTP/1.1 or 1.0. */
export class Http1Request extends IncomingMessage implements EdgeRequest {
  readonly context = new RequestContext();
  // The server sets both before the request is passed on.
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
    // Emitted once. `once` would allocate an extra function for every response.
    this.on('close', finishRequest);
  }

  get bytesWritten(): number {
    return this.req.socket.bytesWritten;
  }

  // Node calls it for every response, with one of several lists of arguments.
  override writeHead(...head: unknown[]): this {
    if (!this.req.complete) prepareEarlyResponse(this.req, this);
    // Node would keep the reason phrase of a head that it has rejected.
    this.statusMessage = '';
    Reflect.apply(super.writeHead, this, head);
    return this;
  }

  /**
   * Headers have one character for each byte, but Node writes a head without a body in the socket's default encoding.
   */
  override flushHeaders(): void {
    this.req.socket.setDefaultEncoding('latin1');
    super.flushHeaders();
    this.req.socket.setDefaultEncoding('utf8');
  }

  /** HTTP/1.0 has no chunks, so a connection that closes normally would complete the body. TLS marks its own end. */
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
