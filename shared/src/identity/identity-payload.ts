import { z } from 'zod';
import { previousRelease } from '../contracts/previous-release.ts';
import { type GrantedScope, grantedScopeSchema, parseScope } from '../contracts/scopes.ts';
import { type TopicAccess, topicAccess } from './topic-access.ts';

const payloadSchema = z.strictObject({
  sub: z.string().min(1).max(256),
  scp: z.array(grantedScopeSchema),
  aud: z.enum(['bff', 'node']),
  iat: z.int(),
});
/** The content of an identity header. */
export type IdentityPayload = z.output<typeof payloadSchema>;

/** The second member `scp` of a payload that has three. */
const hiddenScopes = /^\{"scp":\[\],"scp":(\[[^\]]*\]),/;

/**
 * Returns the payload as JSON. Release 0.3.0 must not see the scopes for shared keys. It reads the first and the last
 * member `scp`, so these scopes are in a member between them: `{"scp":[],"scp":[hidden],"sub":"ada","scp":[others],…}`.
 * `scp` must not be the last member of all, which that release would remove.
 */
export function encodePayload({ sub, scp, aud, iat }: IdentityPayload): string {
  const shared = topicAccess({ scopes: scp }, 'messages:share');
  const { hidden, others = [] } = Object.groupBy(scp, (scope) =>
    concernsSharedKeys(scope, shared) ? 'hidden' : 'others',
  );
  const text = JSON.stringify({ sub, scp: others, aud, iat });
  return hidden === undefined ? text : `{"scp":[],"scp":${JSON.stringify(hidden)},${text.slice(1)}`;
}

/**
 * True for `messages:share`, and for `messages:post` in any of its topics. A process of release 0.3.0 that saw only
 * the latter would store a shared key as the private one of its author. Without both, it refuses the message.
 */
function concernsSharedKeys(granted: GrantedScope, shared: TopicAccess): boolean {
  const { scope, pattern } = parseScope(granted);
  return scope === 'messages:share' || (scope === 'messages:post' && shared.overlaps(pattern));
}

/** Throws if `text` is not a payload. */
export function decodePayload(text: string): IdentityPayload {
  // Of several members with one name, `JSON.parse` returns the last.
  const payload = payloadSchema.parse(JSON.parse(text));
  const further = (hiddenScopes.exec(text) ?? previousRelease.leadingScopes.exec(text))?.[1];
  if (further === undefined) return payload;
  return { ...payload, scp: [...payload.scp, ...payloadSchema.shape.scp.parse(JSON.parse(further))] };
}
