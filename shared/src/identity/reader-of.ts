import { printScope } from '../contracts/scopes.ts';
import { isEndUser } from '../end-users/end-user.ts';
import type { Identity } from './identity.ts';
import type { TopicAccess } from './topic-access.ts';

/**
 * Returns the same principal with the permission to read exactly `topics`, and no other permission. Nodes return only
 * what an identity may read, so a BFF can select topics with the returned identity. A service stays a service, and an
 * end user an end user.
 */
export function readerOf(identity: Identity, topics: TopicAccess): Identity {
  const scopes = topics.patterns.map((pattern) => printScope({ scope: 'messages:read', pattern }));
  return { subject: identity.subject, scopes, isEndUser: isEndUser(identity) };
}
