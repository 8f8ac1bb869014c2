import type { ServerResponse } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { IRouter, RequestHandler } from 'express';

/** The handlers of a resource for each method, in order. `get` also handles HEAD. */
export interface Methods {
  readonly get?: readonly RequestHandler[];
  readonly post?: readonly RequestHandler[];
}

/** Adds a resource at `path`. Other methods get 405 and an `Allow` header (RFC 9110, section 15.5.6). */
export function resource(router: IRouter, path: string, methods: Methods): void {
  const route = router.route(path);
  const allowed: string[] = [];
  if (methods.get !== undefined) {
    route.get(...methods.get);
    allowed.push('GET', 'HEAD');
  }
  if (methods.post !== undefined) {
    route.post(...methods.post);
    allowed.push('POST');
  }
  route.all((request, response) => {
    response.set('allow', allowed.join(', '));
    throw new GrapevineError(
      'METHOD_NOT_ALLOWED',
      `Found ${request.method} on ${path}; expected ${allowed.join(' or ')}.`,
    );
  });
}

/** Returns the path parameter `name`. Throws if the route does not declare it, which is a programming error. */
export function pathParameter(params: Readonly<Record<string, string | string[] | undefined>>, name: string): string {
  const value = params[name];
  if (typeof value !== 'string') throw new RangeError(`This route has no path parameter ${name}.`);
  return value;
}

type JsonResponse = Pick<ServerResponse, 'writeHead' | 'end'>;

/** Sends `text`, which must be JSON. */
export function sendJsonText(response: JsonResponse, status: number, text: string): void {
  response.writeHead(status, {
    'content-type': 'application/json; charset=utf-8',
    'content-length': Buffer.byteLength(text),
  });
  response.end(text);
}

export function sendJson(response: JsonResponse, status: number, value: unknown): void {
  sendJsonText(response, status, JSON.stringify(value));
}
