import { z } from 'zod';
import { expected } from './input/expected.ts';
import { topicPatternSchema } from './messages/topic-pattern.ts';

/** Permissions of principals. A route requires one of these. */
export const scopes = [
  'messages:read',
  'messages:write',
  'messages:post',
  'messages:share',
  'messages:erase',
  'queues:work',
  'cluster:read',
  'cluster:inspect',
  'cluster:audit',
  'cluster:revoke',
  'cluster:admin',
] as const;
export type Scope = (typeof scopes)[number];

/** Scopes that can be limited to topics; `queues:work` to groups, whose names follow the same rules. */
export const topicScopes = [
  'messages:read',
  'messages:write',
  'messages:post',
  'messages:share',
  'messages:erase',
  'queues:work',
] as const satisfies readonly Scope[];
export type TopicScope = (typeof topicScopes)[number];

export function isTopicScope(scope: Scope): scope is TopicScope {
  return (topicScopes as readonly Scope[]).includes(scope);
}

/** A scope as a credential grants it: for everything, or limited to topics, such as `messages:read:team-a/*`. */
export type GrantedScope = Scope | `${TopicScope}:${string}`;

/**
 * Longest list of scopes of one principal, in characters: enough for 100 patterns of usual length. It is sent in a
 * header with every request between services.
 */
export const maxScopesLength = 8_000;

export function isGrantedScope(text: string): text is GrantedScope {
  if ((scopes as readonly string[]).includes(text)) return true;
  const scope = topicScopes.find((one) => text.startsWith(`${one}:`));
  return scope !== undefined && topicPatternSchema.safeParse(text.slice(scope.length + 1)).success;
}

export const grantedScopeSchema = z
  .string()
  .refine(isGrantedScope, expected(`one of ${scopes.join(', ')}, or ${topicScopes[0]}:PATTERN for some topics`));

/** Whether `granted` contains `scope`, for all topics if `scope` is limited to some. */
export function includesScope(granted: readonly GrantedScope[], scope: GrantedScope): boolean {
  return granted.some((one) => scope === one || scope.startsWith(`${one}:`));
}

/**
 * Returns the scopes without duplicates and without those that another one includes, in a fixed order, so that
 * principals with the same permissions have equal lists.
 */
export function distinctScopes(granted: Iterable<GrantedScope>): readonly GrantedScope[] {
  const all = new Set([...granted].map((scope) => (scope.endsWith(':*') ? scope.slice(0, -2) : scope) as GrantedScope));
  const unlimited = scopes.filter((scope) => all.has(scope));
  const limited = [...all].filter((scope) => !includesScope(unlimited, scope));
  return [...unlimited, ...limited.sort()];
}
