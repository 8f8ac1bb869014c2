import { z } from 'zod';
import { previousRelease } from '../contracts/previous-release.ts';
import { type GrantedScope, grantedScopeSchema } from '../contracts/scopes.ts';
import { type TopicAccess, topicAccess } from './topic-access.ts';

const payloadSchema = z.strictObject({
  sub: z.string().min(1).max(256),
  scp: z.array(grantedScopeSchema),
  aud: z.enum(['bff', 'node']),
  iat: z.int(),
});
/** The content of an identity header. */
export type IdentityPayload = z.output<typeof payloadSchema>;

/** The members `scp` at the beginning of a payload that has two or three. */
const newScopes = /^\{"scp":(\[[^\]]*\]),(?:"scp":(\[[^\]]*\]),)?/;

/**
 * Returns the payload as JSON. Earlier releases fail on scopes that they do not know, so these are in further members
 * `scp` at the beginning: `{"scp":[since 0.3.0],"scp":[since 0.4.0],"sub":"ada","scp":[since 0.2.0],…}`. JSON parsers
 * use the last member of a name, and release 0.3.0 also reads the first. Each release therefore treats the caller as
 * one without the later scopes. `scp` must not be the last member of all, which is removed as
 * `previousRelease.repeatedScopes`.
 */
export function encodePayload({ sub, scp, aud, iat }: IdentityPayload): string {
  const shared = topicAccess({ scopes: scp }, 'messages:share');
  const {
    known = [],
    added,
    sharing,
  } = Object.groupBy(scp, (scope) => {
    if (previousRelease.scopes.test(scope)) return 'known';
    return concernsSharedKeys(scope, shared) ? 'sharing' : 'added';
  });
  const leading = sharing === undefined ? [added] : [added ?? [], sharing];
  const members = leading.map((scopes) => (scopes === undefined ? '' : `"scp":${JSON.stringify(scopes)},`));
  return `{${members.join('')}${JSON.stringify({ sub, scp: known, aud, iat }).slice(1)}`;
}

/**
 * True for `messages:share`, and for `messages:post` in any of its topics. A process of release 0.3.0 that saw only
 * the latter would store a shared key as the private one of its author. Without both, it refuses the message.
 */
function concernsSharedKeys(scope: GrantedScope, shared: TopicAccess): boolean {
  if (scope.startsWith('messages:share')) return true;
  if (!scope.startsWith('messages:post')) return false;
  return shared.overlaps(scope.slice('messages:post:'.length) || '*');
}

/** Throws if `text` is not a payload. */
export function decodePayload(text: string): IdentityPayload {
  const payload = payloadSchema.parse(JSON.parse(text.replace(previousRelease.repeatedScopes, '}')));
  const [, added, sharing = '[]'] = newScopes.exec(text) ?? [];
  if (added === undefined) return payload;
  const leading = payloadSchema.shape.scp.parse([...JSON.parse(added), ...JSON.parse(sharing)]);
  return { ...payload, scp: [...payload.scp, ...leading] };
}
