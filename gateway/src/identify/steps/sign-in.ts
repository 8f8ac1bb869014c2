import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import type { Logger } from 'pino';
import type { EdgeRequest, EdgeResponse, Step } from '../../request/request-context.ts';
import { type EndpointParts, endpoints, type Reply } from '../sign-in/endpoints.ts';
import { errorPage, errorPageHeaders } from '../sign-in/error-page.ts';

/**
 * Serves the endpoints of the cookie sign-in, which override all routes. People see most errors of these endpoints, so
 * browsers get the errors as HTML pages. Returns undefined if sign-in is off.
 */
export function serveSignIn(parts: EndpointParts | undefined, logger: Logger): Step | undefined {
  if (parts === undefined) return undefined;
  return (request, response, next) => {
    const { context, url, method } = request;
    const path = pathOf(url);
    const handlers = endpoints.get(path);
    if (handlers === undefined) return next();
    const handle = async (): Promise<void> => {
      // With HTTP/2, a method can be any word, such as `constructor`.
      const handler = Object.hasOwn(handlers, method) ? handlers[method] : undefined;
      if (handler === undefined) {
        const allowed = Object.keys(handlers);
        context.setResponseHeader('allow', allowed.join(', '));
        throw new GrapevineError('METHOD_NOT_ALLOWED', `Found ${method}; expected ${allowed.join(' or ')}.`);
      }
      sendReply(await handler(parts, request, new URLSearchParams(url.slice(path.length))), request, response);
    };
    return handle().catch((error: unknown) => {
      if (!(error instanceof GrapevineError)) throw error;
      const wantsPage = request.headers.accept?.includes('text/html') === true;
      if (wantsPage || error.code === 'SIGN_IN_FAILED') {
        logger.warn({ requestId: context.requestId, code: error.code, err: error.cause }, error.message);
      }
      if (!wantsPage) throw error;
      context.errorCode = error.code;
      if (error.retryAfterSeconds) context.setResponseHeader('retry-after', String(error.retryAfterSeconds));
      send(error.status, errorPageHeaders, errorPage(error, context.requestId), request, response);
    });
  };
}

function sendReply(reply: Reply, request: EdgeRequest, response: EdgeResponse): void {
  if (reply instanceof URL) send(303, ['location', reply.href], '', request, response);
  else if (reply === undefined) send(204, [], undefined, request, response);
  else send(200, ['content-type', 'application/json'], JSON.stringify(reply), request, response);
}

function send(
  status: number,
  headers: readonly string[],
  body: string | undefined,
  { context, method }: EdgeRequest,
  response: EdgeResponse,
): void {
  if (context.finished) return;
  const length = body === undefined ? [] : ['content-length', String(Buffer.byteLength(body))];
  response.writeHead(status, [...context.responseHeaders, ...headers, 'cache-control', 'no-store', ...length]);
  response.end(method === 'HEAD' ? undefined : body);
}
