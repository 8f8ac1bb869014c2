import type { Middleware } from '@grapevine/shared/http/bff-server.ts';
import { sendText } from '../reply.ts';
import { openApiDocument } from './document.ts';
import { openApiPage, pagePolicy } from './page.ts';

/** The documentation changes only with the version of the service. */
const cacheHeaders = { 'cache-control': 'public, max-age=300', vary: 'accept-encoding' };

/** Serves the OpenAPI document. */
export function serveDocument(): Middleware {
  const text = JSON.stringify(openApiDocument());
  return (request, response) =>
    sendText(request, response, { status: 200, headers: cacheHeaders, type: 'application/json', text });
}

/** Serves the API reference as a web page. */
export function servePage(): Middleware {
  const text = openApiPage();
  const headers = { ...cacheHeaders, 'content-security-policy': pagePolicy };
  return (request, response) => sendText(request, response, { status: 200, headers, type: 'text/html', text });
}
