import type { IncomingHttpHeaders } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { FrameBoundary, rpcMessages } from '../../http/frame-boundary.ts';
import type { EdgeResponse, RequestContext } from '../../request/request-context.ts';
import { grpcTrailers } from '../../rpc/grpc-error.ts';
import { lastMessage } from '../../rpc/last-message.ts';
import type { RpcProtocol } from '../../rpc/rpc-protocol.ts';
import { grpcStatusOf } from '../engines/grpc-status.ts';
import type { ResponseReader, ResponseStream } from '../engines/upstream-response.ts';
import { returnedTrailers } from './returned-trailers.ts';

/**
 * Time for calls that end by themselves. A response of one message is complete moments after it began, whereas a
 * subscription never ends.
 */
const graceMs = 1_000;

/**
 * Forwards the response to a call. If the response must end early, the client learns that it can continue elsewhere.
 */
export class CallStream implements ResponseReader {
  readonly #body: ResponseStream;
  readonly #response: EdgeResponse;
  readonly #protocol: RpcProtocol;
  readonly #context: RequestContext;
  readonly #boundary = new FrameBoundary(rpcMessages);
  #hasEnded = false;

  constructor(body: ResponseStream, response: EdgeResponse, protocol: RpcProtocol, context: RequestContext) {
    this.#body = body;
    this.#response = response;
    this.#protocol = protocol;
    this.#context = context;
    response.on('drain', () => body.resume());
    // A client may wait for the head before it sends its first message.
    response.flushHeaders();
    body.pipeTo(this);
  }

  write(chunk: Buffer): boolean {
    if (this.#hasEnded) return true;
    this.#boundary.read(chunk);
    return this.#response.write(chunk);
  }

  end(trailers?: IncomingHttpHeaders): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (trailers === undefined) {
      this.#response.end();
    } else {
      this.#context.grpcStatus = grpcStatusOf(trailers);
      this.#response.endWithTrailers(returnedTrailers(trailers, this.#context));
    }
  }

  abort(): void {
    this.#endWith(new GrapevineError('UPSTREAM_FAILED', 'The service behind the gateway broke off its response.'));
  }

  /** Ends a call that does not end by itself soon. */
  endSoon(): void {
    const error = new GrapevineError('UNAVAILABLE', 'The gateway ended this stream. Continue with a new one.');
    const grace = setTimeout(() => this.#endWith(error), graceMs);
    this.#response.once('close', () => clearTimeout(grace));
  }

  #endWith(error: GrapevineError): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    // The client may keep its side open. The upstream would go on to serve the call, for example with jobs that never
    // arrive.
    this.#body.cancel();
    if (!this.#boundary.reached) this.#response.destroy();
    else if (this.#protocol === 'grpc') this.#response.endWithTrailers(grpcTrailers(error, this.#context));
    else this.#response.end(lastMessage(this.#protocol, error, this.#context));
  }
}
