import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { certificateProblem } from '@grapevine/shared/http/tls-server.ts';
import { type Identity, type IdentityVerifier, requireScope } from '@grapevine/shared/identity/identity.ts';
import type { Scope, TopicScope } from '@grapevine/shared/identity/scopes.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { Request, RequestHandler } from 'express';
import type { NodeService } from '../node-service.ts';
import { type ReadableViews, readableViews } from '../views/readable-views.ts';

const identities = new WeakMap<Request, Identity>();

/**
 * Accepts only requests whose identity header passes `verifier` and, over TLS, whose caller has a certificate of the
 * configured authority. Rejects others with `UNAUTHENTICATED`.
 */
export function authenticate(verifier: IdentityVerifier): RequestHandler {
  return (request, _response, next) => {
    identities.set(request, verifyCaller(verifier, request));
    next();
  };
}

/** Returns the identity of a caller that `authenticate` accepts. Throws `UNAUTHENTICATED` for others. */
export function verifyCaller(verifier: IdentityVerifier, { socket, headers }: Request): Identity {
  const problem = certificateProblem(socket);
  if (problem !== undefined) {
    throw new GrapevineError(
      'UNAUTHENTICATED',
      `This node accepts only callers with a certificate of its authority; found a certificate that is not (${problem}).`,
    );
  }
  const header = headers[identityHeader];
  return verifier.verify(typeof header === 'string' ? header : undefined);
}

/**
 * Accepts only callers with `scope`, for all topics or for some; the route then checks each topic. Rejects others with `FORBIDDEN`.
 * Put it before the step that reads the body.
 */
export function allow(scope: Scope): RequestHandler {
  return (request, _response, next) => {
    requireScope(identityOf(request), scope);
    next();
  };
}

/** Accepts only callers with `scope` for all topics. Rejects others with `FORBIDDEN`. */
export function allowEverywhere(scope: TopicScope): RequestHandler {
  return (request, _response, next) => {
    if (topicAccess(identityOf(request), scope).isUnlimited) return next();
    throw new GrapevineError('FORBIDDEN', `This requires the scope ${scope} for all topics.`);
  };
}

/** Returns the views as the caller may see them: without the topics that it may not read. The route must be behind `authenticate`. */
export function viewsFor(request: Request, { views }: Pick<NodeService, 'views'>): ReadableViews {
  return readableViews(views, topicAccess(identityOf(request), 'messages:read'));
}

/** Returns the identity of the caller. The route must be behind `authenticate`. */
export function identityOf(request: Request): Identity {
  const identity = identities.get(request);
  if (identity === undefined) throw new RangeError('This route is not behind authentication.');
  return identity;
}
