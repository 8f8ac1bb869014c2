import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { maxForwardedHeaderBytes } from '@grapevine/shared/contracts/headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { errorOf, requestIdOf, sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { createInternalServer } from '@grapevine/shared/http/tls-server.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { PacedRequests } from '@grapevine/shared/run-service/paced-requests.ts';
import type { Registry } from '@prometheus-io/client';
import type { Request, Response, Router } from 'express';
import type { Logger } from 'pino';
import { AbandonedWrites } from './abandoned-writes.ts';

/** A request with the members that a router of Express adds. */
export interface BffRequest extends IncomingMessage, Pick<Request, 'originalUrl' | 'baseUrl' | 'params'> {
  readonly route?: { readonly path: string };
  /** The caller, once it is verified. */
  identity?: Identity;
}

export type Middleware = (request: BffRequest, response: ServerResponse, next: () => void) => void | Promise<void>;

export interface BffServerPorts {
  readonly logger: Logger;
  readonly registry: Registry;
  /** Lets requests wait longer for CPU time; see `PacedRequests`. */
  readonly maxWaitMs?: number;
  /** Certificates, if gateways have to use TLS. */
  readonly tls?: MutualTls | undefined;
}

const limits = {
  // Longer than the gateway keeps an idle connection: if this side closed first, a request could meet a closed socket.
  keepAliveTimeout: 65_000,
  // Time for a complete request to arrive; the gateway has its own, shorter limit for slow clients.
  requestTimeout: 60_000,
  maxHeaderSize: maxForwardedHeaderBytes,
};

/**
 * Creates a server, not started yet, that passes every request to `router`. Unknown paths and errors of handlers get
 * problem documents. Handlers get Node's own request and response: an Express application would replace their
 * prototypes, which slows down all code that touches them.
 */
export function createBffServer(router: Router, { logger, registry, maxWaitMs, tls }: BffServerPorts): Server {
  const serve = (request: IncomingMessage, response: ServerResponse): void =>
    void router(request as Request, response as Response, (thrown?: unknown) => {
      const error = thrown ?? unknownPath(request);
      logFailure(logger, request, error);
      sendProblem(request, response, error);
    });
  const abandoned = new AbandonedWrites();
  const paced = new PacedRequests(registry, { maxWaitMs });
  return paced.watch(abandoned.watch(createInternalServer(limits, paced.before(abandoned.dropBefore(serve)), tls)));
}

export function unknownPath({ url = '' }: Pick<IncomingMessage, 'url'>, hint = ''): GrapevineError {
  return new GrapevineError('NOT_FOUND', `There is no resource at ${url.split('?', 1)[0]}.${hint}`);
}

/** Logs an error unless a client caused it: by an invalid request, by too many requests or by disconnecting. */
export function logFailure(logger: Logger, request: IncomingMessage, thrown: unknown): void {
  const { status, code } = errorOf(thrown);
  if (status < 500 || code === 'QUEUE_FULL' || code === 'OVERLOADED' || request.socket.destroyed) return;
  logger[code === 'INTERNAL' ? 'error' : 'warn']({ err: thrown, code, requestId: requestIdOf(request) }, 'failed');
}
