import type { ServerResponse } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { RequestHandler, Router } from 'express';

/**
 * Adds a resource at `path`. `GET` also handles HEAD. Other methods get 405 and an `Allow` header (RFC 9110, section
 * 15.5.6).
 */
export function resource(
  router: Router,
  path: string,
  { GET, POST }: { readonly GET?: RequestHandler; readonly POST?: RequestHandler },
): void {
  const route = router.route(path);
  if (GET !== undefined) route.get(GET);
  if (POST !== undefined) route.post(POST);
  const allowed = [...(GET === undefined ? [] : ['GET', 'HEAD']), ...(POST === undefined ? [] : ['POST'])];
  route.all((request, response) => {
    response.setHeader('allow', allowed.join(', '));
    throw new GrapevineError(
      'METHOD_NOT_ALLOWED',
      `Found ${request.method} on ${path}; expected ${allowed.join(' or ')}.`,
    );
  });
}

/** Returns the size of the body in bytes. */
export function sendJson(response: ServerResponse, status: number, value: unknown): number {
  const text = JSON.stringify(value);
  const bytes = Buffer.byteLength(text);
  response.writeHead(status, { 'content-type': 'application/json; charset=utf-8', 'content-length': bytes });
  response.end(text);
  return bytes;
}
