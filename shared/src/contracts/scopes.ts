import { z } from 'zod';
import { expected } from './input/expected.ts';
import { matchesTopic, topicPatternSchema } from './messages/topic-pattern.ts';

/** Permissions of principals. A route requires one of these scopes. */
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
 * Longest list of scopes of one principal, in characters: enough for 100 patterns of usual length. The list is sent in
 * a header with every request between services.
 */
export const maxScopesLength = 8_000;

/** The parts of a granted scope. The pattern is `*` if the scope has no limit. */
export interface Grant {
  readonly scope: Scope;
  readonly pattern: string;
}

/**
 * The name of a scope has one colon. Topics may have any number, so all that follows the second colon is the pattern.
 */
const grantSyntax = /^([^:]+:[^:]+)(?::(.+))?$/s;

/** Returns undefined if `text` is not a granted scope. */
export function parseScope(text: GrantedScope): Grant;
export function parseScope(text: string): Grant | undefined;
export function parseScope(text: string): Grant | undefined {
  const [, name, pattern] = grantSyntax.exec(text) ?? [];
  const scope = scopes.find((one) => one === name);
  if (scope === undefined) return undefined;
  if (pattern === undefined) return { scope, pattern: '*' };
  return isTopicScope(scope) && topicPatternSchema.safeParse(pattern).success ? { scope, pattern } : undefined;
}

/** Returns the shortest text that `parseScope` reads as this grant. */
export function printScope({ scope, pattern }: Grant): GrantedScope {
  return isTopicScope(scope) && pattern !== '*' ? `${scope}:${pattern}` : scope;
}

export function isGrantedScope(text: string): text is GrantedScope {
  return parseScope(text) !== undefined;
}

export const grantedScopeSchema = z
  .string()
  .refine(isGrantedScope, expected(`one of ${scopes.join(', ')}, or ${topicScopes[0]}:PATTERN for some topics`));

/** Whether one of `granted` allows all that `wanted` allows. */
export function includesScope(granted: readonly GrantedScope[], wanted: GrantedScope): boolean {
  if (granted.includes(wanted)) return true;
  const { scope, pattern } = parseScope(wanted);
  // A pattern that matches the text of another pattern selects all topics of the other pattern: `a*` matches `ab*`, and
  // `ab` does not.
  return granted.map((one) => parseScope(one)).some((one) => one.scope === scope && matchesTopic(one.pattern, pattern));
}

/**
 * Returns the scopes without duplicates and without limited scopes that are also granted without a limit, in a fixed
 * order, so that principals with the same permissions have equal lists.
 */
export function distinctScopes(granted: readonly GrantedScope[]): readonly GrantedScope[] {
  const grants = granted.map((one) => parseScope(one));
  const unlimited = scopes.filter((scope) => grants.some((one) => one.scope === scope && one.pattern === '*'));
  const limited = new Set(grants.filter(({ scope }) => !unlimited.includes(scope)).map(printScope));
  return [...unlimited, ...[...limited].sort()];
}
