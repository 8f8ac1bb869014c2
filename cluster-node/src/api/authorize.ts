import type { IncomingMessage } from 'node:http';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { certificateProblem } from '@grapevine/shared/http/tls-server.ts';
import type { Identity, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { type ReadableViews, readableViews } from '../views/reading/readable-views.ts';

/**
 * Returns the identity of a caller whose identity header passes `verifier` and that, over TLS, has a certificate of the
 * configured authority. Throws `UNAUTHENTICATED` for any other caller.
 */
export function verifyCaller(verifier: IdentityVerifier, { socket, headers }: IncomingMessage): Identity {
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

/** Throws `FORBIDDEN` unless the caller may read all topics. */
export function requireAllTopics(identity: Identity): void {
  if (topicAccess(identity, 'messages:read').isUnlimited) return;
  throw new GrapevineError('FORBIDDEN', 'This requires the scope messages:read for all topics.');
}

/** Returns the views as the caller may see them: without the topics that the caller may not read. */
export function viewsFor(identity: Identity, { views }: Pick<ClusterNode, 'views'>): ReadableViews {
  return readableViews(views, topicAccess(identity, 'messages:read'));
}
