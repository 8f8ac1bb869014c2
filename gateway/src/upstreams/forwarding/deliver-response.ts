import type { IncomingHttpHeaders } from 'node:http';
import { Duplex } from 'node:stream';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { asPrivate } from '../../identify/sign-in/private-response.ts';
import type { EdgeRequest, EdgeResponse } from '../../request/request-context.ts';
import { isGrpcWebText, rpcProtocolOf } from '../../rpc/rpc-protocol.ts';
import { isEventStream } from '../engines/attempt.ts';
import { explainFailure } from '../engines/failures.ts';
import { grpcStatusOf } from '../engines/grpc-status.ts';
import { LinkedSocket } from '../engines/links/linked-socket.ts';
import { isWebSocket, type ResponseStream, type UpstreamResponse } from '../engines/upstream-response.ts';
import { acceptClient } from './accept-client.ts';
import { CallStream } from './call-stream.ts';
import { ClientStream } from './client-stream.ts';
import { compressed } from './compressed-response.ts';
import { returnedExtraHeaders, returnedHeaders } from './forwarded-headers.ts';
import { returnedTrailers } from './returned-trailers.ts';
import { Tunnel } from './tunnel.ts';

/** Sends an upstream's response to the client. Throws before writing anything if HTTP does not allow its head. */
export function deliverResponse(
  original: UpstreamResponse,
  request: EdgeRequest,
  response: EdgeResponse,
  rules = request.context.verdict?.responseHeaders,
): void {
  const { context } = request;
  const shown = context.isPreflight ? withoutBody(original) : original;
  const received = context.route?.config.compress === true ? compressed(shown, request) : shown;
  const dependsOnEncoding = received !== shown;
  const { status, body } = received;
  if (context.isAccepted && !isWebSocket(body)) throw refusedSocket(status);
  // A response without a body must not have a length (RFC 9110 section 8.6).
  const allowed = status === 204 ? { ...received.headers, 'content-length': undefined } : received.headers;
  const returned = returnedHeaders(allowed, context.responseHeaders, rules, context.refreshedCookies);
  // `Vary` and the headers of `asPrivate` are applied after the route's header rules, so that no rule can undo them.
  if (dependsOnEncoding && rules?.dropped.has('vary') === true) returned.push('vary', 'accept-encoding');
  const mayDependOnCookie =
    context.hasSession || context.copiedHeaders !== undefined || context.refreshedCookies !== undefined;
  const headers = mayDependOnCookie ? asPrivate(returned) : returned;
  if (Buffer.isBuffer(body)) deliverWhole(received, body, headers, request, response);
  else if (body instanceof LinkedSocket) acceptClient(body, headers, request, response);
  else if (body instanceof Duplex) {
    writeHead(response, status, [...headers, 'connection', 'upgrade', 'upgrade', 'websocket']);
    if (!context.isAccepted) response.flushHeaders();
    const tunnel = new Tunnel(request.socket, body);
    context.beginStream(() => tunnel.close());
  } else {
    writeHead(response, status, headers);
    deliverStream(received.headers, body, request, response);
  }
}

/** Forwards an interim response. HTTP/1.0 has none (RFC 9110 section 15.2). */
export function deliverInterim(
  status: number,
  headers: IncomingHttpHeaders,
  request: EdgeRequest,
  response: EdgeResponse,
): void {
  if (request.httpVersion !== '1.0' && !response.headersSent && !request.context.isAccepted) {
    response.writeInformation(status, returnedExtraHeaders(headers, request.context));
  }
}

/** A preflight request has shown no credentials, and some services respond to every method as to GET. */
function withoutBody({ status, headers }: UpstreamResponse): UpstreamResponse {
  return { status, headers: { ...headers, 'content-length': undefined }, body: Buffer.alloc(0) };
}

function refusedSocket(status: number): GrapevineError {
  const code = status === 503 ? 'UNAVAILABLE' : 'UPSTREAM_FAILED';
  return new GrapevineError(code, `The upstream refused the WebSocket with the status ${status}.`);
}

function deliverWhole(
  { status, headers: received, trailers }: UpstreamResponse,
  body: Buffer,
  headers: string[],
  { context, method }: EdgeRequest,
  response: EdgeResponse,
): void {
  context.grpcStatus = grpcStatusOf(received, trailers);
  if (trailers !== undefined) {
    writeHead(response, status, headers);
    if (body.length > 0) response.write(body);
    response.endWithTrailers(returnedTrailers(trailers, context));
    return;
  }
  if (status !== 204 && status !== 304 && method !== 'HEAD' && received['content-length'] === undefined) {
    headers.push('content-length', String(body.length));
  }
  writeHead(response, status, headers);
  response.end(body.length === 0 ? undefined : body);
}

function deliverStream(
  headers: IncomingHttpHeaders,
  body: ResponseStream,
  { context }: EdgeRequest,
  response: EdgeResponse,
): void {
  const protocol = rpcProtocolOf(headers);
  if (protocol !== undefined) {
    const call = new CallStream(body, response, protocol, context);
    context.beginStream(() => call.endSoon());
    return;
  }
  const stream = new ClientStream(body, response, context);
  if (isEventStream(headers)) context.beginStream(() => stream.endEvents());
  else if (isGrpcWebText(headers)) context.beginStream(() => stream.abort());
}

function writeHead(response: EdgeResponse, status: number, headers: string[]): void {
  try {
    response.writeHead(status, headers);
  } catch (error) {
    throw explainFailure(error as Error, true);
  }
}
