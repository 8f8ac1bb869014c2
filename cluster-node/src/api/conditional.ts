import type { IncomingMessage, ServerResponse } from 'node:http';

/**
 * Sets the entity tag and responds with 304 if the client already has this version (RFC 9110, section 13.1.2). Returns
 * whether it has responded. Call it before building the response, because that is the work which a 304 saves.
 */
export function isUnchanged(request: IncomingMessage, response: ServerResponse, etag: string): boolean {
  response.setHeader('etag', etag);
  if (!matches(request.headers['if-none-match'], etag)) return false;
  response.writeHead(304).end();
  return true;
}

/**
 * Compares entity tags weakly. Express's own check is unsuitable: it ignores the condition if the request has
 * `Cache-Control: no-cache`, which `fetch` adds to every conditional request and which is meant for caches. Tags of
 * this API contain no commas.
 */
function matches(condition: string | undefined, etag: string): boolean {
  if (condition === undefined) return false;
  const tags = condition.split(',').map((tag) => tag.trim().replace(/^W\//, ''));
  return tags.includes('*') || tags.includes(etag.replace(/^W\//, ''));
}
