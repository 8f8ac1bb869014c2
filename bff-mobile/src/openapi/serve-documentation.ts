import type { Middleware } from '@grapevine/bff-core/http/bff-server.ts';
import { sendText } from '../reply.ts';
import { openApiDocument } from './document.ts';

/** The documentation changes only with the version of the service. */
const cacheHeaders = { 'cache-control': 'public, max-age=300', vary: 'accept-encoding' };

/**
 * Serves the OpenAPI document. Generates the document at the first request, because most processes never get such a
 * request.
 */
export function serveDocument(): Middleware {
  let text: string | undefined;
  return (request, response) => {
    text ??= JSON.stringify(openApiDocument());
    return sendText(request, response, { status: 200, headers: cacheHeaders, type: 'application/json', text });
  };
}

/** Serves the API explorer, which is also loaded for the first request. */
export function servePage(): Middleware {
  return async (request, response) => {
    const { page: text, policy } = await import('./explorer.ts');
    const headers = { ...cacheHeaders, 'content-security-policy': policy };
    return sendText(request, response, { status: 200, headers, type: 'text/html', text });
  };
}
