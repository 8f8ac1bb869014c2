import type { IncomingMessage, ServerResponse } from 'node:http';
import {
  ConnectError,
  type ConnectRouter,
  createConnectRouter,
  createContextValues,
  type HandlerContext,
} from '@connectrpc/connect';
import type { UniversalHandler, UniversalServerRequest } from '@connectrpc/connect/protocol';
import { universalRequestFromNodeRequest, universalResponseToNodeResponse } from '@connectrpc/connect-node';
import { deadlineOf } from '@grapevine/bff-core/http/time-left.ts';
import type { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { verifyGateway } from '@grapevine/shared/identity/verify-gateway.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { type ChargedCall, chargedBody, chargeQuery, compressions } from './charge-messages.ts';
import { withGrpcWebText } from './grpc-web-text.ts';
import { joinChunks } from './join-chunks.ts';
import { presentErrors } from './present-errors.ts';
import { callKey, type RpcCall } from './rpc-call.ts';
import { addDetail, connectErrorOf } from './rpc-errors.ts';

export interface RpcHandlerOptions {
  /** Adds the services. */
  readonly routes: (router: ConnectRouter) => void;
  /** Full names of the services that need no caller. */
  readonly publicServices: ReadonlySet<string>;
  /** Additional paths of methods, each mapped to the method's original path. */
  readonly aliases: Readonly<Record<string, string>>;
  readonly verifier: IdentityVerifier;
  readonly clock: Clock;
  readonly quotas: Quotas;
  /** Largest message of a client, in bytes. */
  readonly maxRequestBytes: number;
  /** Called for every call of a method, such as `grapevine.v1.Messages/Publish`. */
  readonly observe: (method: string, call: RpcCall, request: IncomingMessage, response: ServerResponse) => void;
}

/**
 * Shorter responses are not compressed. Without its body, a message takes about 500 bytes, which hardly get shorter.
 */
const compressMinBytes = 1_536;

/** With `refusal`, the call gets that error in the format of its protocol, and is not carried out. */
type ServeCall = (request: IncomingMessage, response: ServerResponse, refusal?: GrapevineError) => void;

/**
 * Serves calls in the protocols Connect, gRPC-Web and gRPC. Unlike the adapter of the library, it verifies the
 * gateway's signature before it reads the body, and its errors for unsuitable requests say what is wrong.
 */
export function rpcHandler(options: RpcHandlerOptions): ServeCall {
  const { verifier, clock, quotas, maxRequestBytes } = options;
  const requests = new WeakMap<RpcCall, IncomingMessage>();
  const refusals = new WeakMap<RpcCall, GrapevineError>();
  /** The calls of end users, from their admission on. */
  const charged = new WeakMap<RpcCall, ChargedCall>();

  const admit = async (context: HandlerContext): Promise<void> => {
    const call = context.values.get(callKey);
    const { requestId } = call;
    context.signal.addEventListener('abort', () => {
      const { reason } = context.signal;
      // The library raises errors itself, for example for a malformed message. It aborts the signal before it sends
      // them.
      if (!(reason instanceof ConnectError)) return;
      addDetail(reason, requestId);
      call.error = reason;
    });
    if (refusals.has(call)) throw connectErrorOf(refusals.get(call), requestId);
    if (options.publicServices.has(context.service.typeName)) return;
    const request = requests.get(call);
    if (request === undefined) throw new Error('The call has no request.');
    try {
      const timeoutMs = context.timeoutMs();
      if (timeoutMs !== undefined) call.clientDeadlineMs = clock.monotonicMs() + timeoutMs;
      const deadlines = [deadlineOf(request, clock), call.clientDeadlineMs].filter((one) => one !== undefined);
      // The gateway's deadline applies only to the start of a stream, and the client's deadline aborts the signal.
      const isStream = context.method.methodKind !== 'unary';
      call.caller = {
        identity: verifyGateway(verifier, request),
        requestId,
        deadlineMs: isStream || deadlines.length === 0 ? undefined : Math.min(...deadlines),
        signal: context.signal,
      };
      const { identity } = call.caller;
      if (!isEndUser(identity)) return;
      const terms = { quotas, identity, maxRequestBytes, method: context.method, signal: context.signal };
      charged.set(call, terms);
      if (context.requestMethod === 'GET') await chargeQuery(terms, context.url);
    } catch (error) {
      throw connectErrorOf(error, requestId);
    }
  };

  const router = createConnectRouter({
    acceptCompression: compressions,
    compressMinBytes,
    readMaxBytes: maxRequestBytes,
    // A misspelt field, such as an idempotency key, must not be ignored. Scripts find every field, also with its
    // default value.
    jsonOptions: { ignoreUnknownFields: false, alwaysEmitImplicit: true },
    interceptors: [presentErrors(clock)],
    requestGate: admit,
  });
  options.routes(router);
  const handlers = new Map(router.handlers.map((handler) => [handler.requestPath, handler]));

  for (const [alias, path] of Object.entries(options.aliases)) {
    const handler = handlers.get(path);
    if (handler !== undefined) handlers.set(alias, handler);
  }

  /** Connect begins to read a body only after `admit`, so the caller is known by then. */
  async function* bodyOf(call: RpcCall, { header, body }: UniversalServerRequest): AsyncGenerator<Uint8Array, void> {
    const terms = charged.get(call);
    const chunks = body as AsyncIterable<Uint8Array>;
    try {
      yield* terms === undefined ? chunks : chargedBody(terms, header, chunks);
    } catch (error) {
      throw error instanceof GrapevineError ? connectErrorOf(error, call.requestId) : error;
    }
  }

  const serve = async (request: IncomingMessage, response: ServerResponse, refusal?: GrapevineError): Promise<void> => {
    const [path = ''] = (request.url ?? '').split('?', 1);
    const handler = handlers.get(path);
    if (handler === undefined) throw refusal ?? new GrapevineError('NOT_FOUND', `There is no method at ${path}.`);
    // Names the call's span after its path, like the span of an Express route.
    Object.assign(request, { route: { path } });
    const call: RpcCall = { requestId: requestIdOf(request), cut: () => response.destroy() };
    requests.set(call, request);
    if (refusal !== undefined) refusals.set(call, refusal);
    options.observe(path.slice(1), call, request, response);
    const values = createContextValues().set(callKey, call);
    const respond = withGrpcWebText(async (received) => {
      const result = await handler({ ...received, body: bodyOf(call, received) });
      if (result.status >= 400 && result.body === undefined) {
        if (result.status === 405) response.setHeader('allow', handler.allowedMethods.join(', '));
        const error = unsuitable(request, handler);
        call.error = connectErrorOf(error, call.requestId);
        throw error;
      }
      const { body } = result;
      const isStream = body !== undefined && handler.method.methodKind !== 'unary';
      const status = result.status >= 400 ? statusOf(call, result.status) : result.status;
      return { ...result, status, ...(isStream ? { body: joinChunks(body) } : {}) };
    });
    const received = universalRequestFromNodeRequest(request, response, undefined, values);
    await universalResponseToNodeResponse(await respond(received), response);
  };

  return (request, response, refusal) => {
    serve(request, response, refusal).catch((error: unknown) => {
      // If the client has disconnected, nobody reads the response.
      if (!response.destroyed) sendProblem(request, response, error);
    });
  };
}

/**
 * Returns the catalogue's HTTP status for an error of Connect. The protocol's statuses are above 500 for some errors
 * that clients cause, such as a short timeout, and gateways avoid an instance with many such responses.
 */
function statusOf({ error }: RpcCall, ofProtocol: number): number {
  return error?.cause instanceof GrapevineError ? error.cause.status : ofProtocol;
}

/** Returns the error for a request that is not a call in any of the protocols. */
function unsuitable(
  { method = '', headers }: IncomingMessage,
  { allowedMethods, method: { methodKind } }: Pick<UniversalHandler, 'allowedMethods' | 'method'>,
): GrapevineError {
  if (!allowedMethods.includes(method)) {
    return new GrapevineError('METHOD_NOT_ALLOWED', `Found ${method}; expected ${allowedMethods.join(' or ')}.`);
  }
  const connect = methodKind === 'unary' ? 'application/json' : 'application/connect+json';
  const found = headers['content-type'] ?? 'no content type';
  const expected = `Expected ${connect}, or a content type of gRPC or gRPC-Web`;
  // Bidirectional streams need HTTP/2. Over HTTP/1.1, the Connect library rejects such a call just as it rejects a
  // wrong content type, so the message names both requirements.
  const advice = methodKind === 'bidi_streaming' ? ', over HTTP/2' : '';
  return new GrapevineError('UNSUPPORTED_MEDIA_TYPE', `${expected}${advice}; found ${found}.`);
}
