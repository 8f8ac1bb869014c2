import type { ServerResponse } from 'node:http';
import { consistencyHeader, costHeader } from '@grapevine/shared/contracts/headers.ts';
import { decodeToken, joinTokens } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { closeSignal } from '@grapevine/shared/http/close-signal.ts';
import { requestIdOf } from '@grapevine/shared/http/problem-handler.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { verifyGateway } from '@grapevine/shared/identity/verify-gateway.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { YogaServerInstance } from 'graphql-yoga';
import type { Middleware } from '../http/bff-server.ts';
import { deadlineOf } from '../http/time-left.ts';
import { acceptedTypes } from './accepted-types.ts';
import type { HttpTransport, Transport } from './transport.ts';

/** Verifies the caller of a GraphQL request, chooses the type of its result, and passes it to Yoga. */
export function serveGraphQL<Context extends Transport>(
  yoga: YogaServerInstance<{ readonly transport: Transport }, Context>,
  verifier: IdentityVerifier,
  clock: Clock,
): Middleware {
  const { handle } = yoga;
  return (request, response) => {
    const { headers } = request;
    const identity = verifyGateway(verifier, request);
    request.identity = identity;
    const { resultType, hasStreams } = acceptedTypes(headers.accept);
    // Yoga ignores weights, so it gets only the chosen type.
    headers.accept = resultType;
    const isHead = request.method === 'HEAD';
    // Yoga rejects HEAD. Node still omits the body of the response.
    if (isHead) request.method = 'GET';
    // Responses depend on the caller and can be outdated immediately.
    response.setHeader('cache-control', 'no-store');
    const signal = closeSignal(request.socket);
    const transport: HttpTransport = {
      caller: { identity, requestId: requestIdOf(request), deadlineMs: deadlineOf(request, clock), signal },
      consistency: headers[consistencyHeader]?.toString(),
      reportCost: (cost) => void response.setHeader(costHeader, String(cost)),
      reportToken: tokenReporter(response),
      hasStreams,
      resultType,
      isHead,
    };
    // Yoga responds to all errors itself.
    void handle(request, response, { transport });
  };
}

/**
 * Returns a function that adds a token to the response's header. The token of the response must cover everything that
 * the request's token covers, so a client that always sends its last token never reads an older state. The request's
 * token is not merged in: the request's token can name many closed logs for which a node's token now has a single
 * entry.
 */
function tokenReporter(response: ServerResponse): (token: string) => void {
  let earlier: string | undefined;
  return (token) => {
    earlier = joinTokens(token, earlier === undefined || earlier === token ? undefined : decodeToken(earlier));
    if (!response.headersSent) response.setHeader(consistencyHeader, earlier);
  };
}
