import { Router } from 'express';
import type { EdgeRequest, EdgeResponse, Step } from '../request/request-context.ts';

/** Handles a request by any version of HTTP. */
export type EdgeApp = (request: EdgeRequest, response: EdgeResponse) => void;

export type ErrorHandler = (thrown: unknown, request: EdgeRequest, response: EdgeResponse) => void;

/**
 * What the gateway uses of Express's `Router`. Express's types demand requests of an Express application, but the
 * router needs only `method` and `url`.
 */
interface EdgeRouter {
  (request: EdgeRequest, response: EdgeResponse, done: (thrown?: unknown) => void): void;
  use(...middleware: (Step | ((...args: [...Parameters<ErrorHandler>, next: unknown]) => void))[]): void;
}

/**
 * Returns a request handler that runs `steps` as the middleware of an Express router; their errors go to `onError`. An
 * Express application would replace the prototypes of requests and responses with the prototypes for HTTP/1.1. No step
 * parses the body or the query: both belong to the upstream.
 */
export function createEdgeApp(steps: readonly (Step | undefined)[], onError: ErrorHandler): EdgeApp {
  const router = Router() as unknown as EdgeRouter;
  router.use(...steps.filter((step) => step !== undefined));
  // Express recognizes error handlers by their four parameters.
  router.use((thrown: unknown, request: EdgeRequest, response: EdgeResponse, _next: unknown) =>
    onError(thrown, request, response),
  );
  const app: EdgeApp = (request, response) =>
    router(request, response, (thrown) => {
      // The error could not be sent.
      if (thrown !== undefined) return void response.destroy();
      // The router runs nothing for a target that it cannot parse. With the target `*`, the steps log, count and reject
      // the request.
      request.url = '*';
      app(request, response);
    });
  return app;
}
