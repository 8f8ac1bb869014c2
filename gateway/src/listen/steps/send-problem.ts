import { type GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { GuardRefusal } from '@grapevine/shared/routes/judge.ts';
import type { Logger } from 'pino';
import { closeWithError } from '../../http/close-with-error.ts';
import type { EdgeRequest, EdgeResponse, RequestContext } from '../../request/request-context.ts';
import { connectError } from '../../rpc/connect-error.ts';
import { grpcTrailers } from '../../rpc/grpc-error.ts';
import { lastMessage } from '../../rpc/last-message.ts';
import { rpcProtocolOf } from '../../rpc/rpc-protocol.ts';

/**
 * Returns an error handler that sends a problem document, or the same problem as an error of the client's RPC protocol,
 * or as the close frame of an accepted WebSocket. Errors of status 500 and above are also logged, with their cause,
 * except errors that a stop of the gateway or an overload causes.
 */
export function problemSender(logger: Logger): (thrown: unknown, request: EdgeRequest, response: EdgeResponse) => void {
  return (thrown, request, response) => {
    const error = toGrapevineError(thrown);
    const { context } = request;
    context.errorCode = error.code;
    if (error instanceof GuardRefusal) context.guardNames = [error.check.route.name];
    // A stop ends every long poll with `UNAVAILABLE`. A second log line for each refusal would add to an overload.
    const isExpected = (context.isStopping && error.code === 'UNAVAILABLE') || error.code === 'OVERLOADED';
    if (error.status >= 500 && !isExpected) {
      const level = error.code === 'INTERNAL' ? 'error' : 'warn';
      const { requestId, cell, tried } = context;
      const fields = { requestId, cell: cell?.name, upstream: tried.at(-1)?.url, code: error.code, err: error.cause };
      logger[level](fields, error.message);
    }
    const { 'content-type': type = '', 'connect-protocol-version': connectVersion } = request.headers;
    const protocol = rpcProtocolOf(request.headers);
    if (context.isAccepted) {
      // For the access log and the metrics. This head is never sent.
      if (!response.headersSent) response.writeHead(error.status, []);
      closeWithError(request.socket, error);
    } else if (protocol === 'grpc') sendGrpcError(error, context, response);
    else if (response.headersSent || (protocol ?? connectVersion) === undefined) {
      sendProblem(request, response, error, context.responseHeaders);
    } else if (protocol === undefined) {
      // A call with one message, whose clients expect the usual statuses.
      const body = Buffer.from(JSON.stringify(connectError(error, context)));
      sendBody(error, error.status, 'application/json', body, context, response);
    } else sendBody(error, 200, type, lastMessage(protocol, error, context), context, response);
  };
}

function sendBody(
  { retryAfterSeconds }: GrapevineError,
  status: number,
  type: string,
  body: Buffer,
  { responseHeaders }: RequestContext,
  response: EdgeResponse,
): void {
  const retry = retryAfterSeconds === undefined ? [] : ['retry-after', String(retryAfterSeconds)];
  const head = ['content-type', type, 'cache-control', 'no-store', 'content-length', String(body.length), ...retry];
  response.writeHead(status, [...responseHeaders, ...head]);
  response.end(body);
}

/**
 * Clients of gRPC expect the status 200, and read the reason from trailers. In a response without a body, the trailers
 * are part of the head.
 */
function sendGrpcError(error: GrapevineError, context: RequestContext, response: EdgeResponse): void {
  const trailers = grpcTrailers(error, context);
  if (response.headersSent) {
    response.endWithTrailers(trailers);
    return;
  }
  const { retryAfterSeconds } = error;
  const retry = retryAfterSeconds === undefined ? [] : ['retry-after', String(retryAfterSeconds)];
  // With the length, proxies that translate from HTTP/1.1 know that no body follows, and keep the trailers in the head.
  const head = ['content-type', 'application/grpc', 'content-length', '0', ...retry, ...trailers];
  response.writeHead(200, [...context.responseHeaders, ...head]);
  response.end();
}
