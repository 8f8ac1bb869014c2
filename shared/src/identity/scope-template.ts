import { type GrantedScope, isGrantedScope, maxScopesLength, topicScopes } from '../contracts/scopes.ts';
import { longestTopicName } from '../log/topic-syntax.ts';
import { hasTopicSegment, topicSegment } from './topic-segment.ts';

/**
 * A name in braces. The character that follows the name cannot occur in an encoded value, so that the value has a clear
 * end: with `users/{sub}*`, `ada` could read the topics of `adam`.
 */
const placeholder = /\{([^{}]+)\}(?=[/.]|$)/;

/**
 * More scopes than this cannot fit into `maxScopesLength`. Several lists in one template multiply, so the work needs a
 * limit.
 */
const maxScopes = Math.ceil(maxScopesLength / 'queues:work:x '.length);

/** Whether `text` is a scope, whose topic may contain placeholders: `messages:read:users/{sub}/*`. */
export function isScopeTemplate(text: string): boolean {
  if (!placeholder.test(text)) return isGrantedScope(text);
  const example = text.replace(new RegExp(placeholder, 'g'), 'x');
  return topicScopes.some((scope) => text.startsWith(`${scope}:`)) && isGrantedScope(example);
}

/** Returns why `isScopeTemplate` refuses a text with braces. */
export function templateProblem(text: string): string {
  const scope = /^([^:{}]+:[^:{}]+):/.exec(text)?.[1];
  if (scope !== undefined && !topicScopes.some((one) => one === scope)) {
    return `found ${scope}, expected one of ${topicScopes.join(', ')} before a topic`;
  }
  return 'a value may stand only in the topic of a scope, before a "/", a "." or the end';
}

/**
 * Returns the scopes that a valid template gives: one per combination of values. A value is text, a whole number, or a
 * list of these; anything else, and empty text, gives no scope. Throws a `RangeError` if there are too many scopes or a
 * topic gets too long.
 */
export function fillScopeTemplate(template: string, valueFor: (name: string) => unknown): GrantedScope[] {
  // Splitting puts the names at the odd positions.
  const choices = template.split(placeholder).map((part, at) => (at % 2 === 0 ? [part] : segmentsOf(valueFor(part))));
  const count = choices.reduce((product, { length }) => product * length, 1);
  if (count === 0) return [];
  if (count > maxScopes) throw new RangeError(`${template} gives ${count} scopes, expected at most ${maxScopes}`);
  const filled = choices.reduce((starts, parts) => starts.flatMap((start) => parts.map((part) => start + part)));
  if (filled.every(isGrantedScope)) return filled;
  throw new RangeError(`${template} gives a topic of more than ${longestTopicName} characters`);
}

/** Returns the text that `value` stands for in a template; undefined if it cannot be used. */
export function segmentValueText(value: unknown): string | undefined {
  // Larger numbers are rounded when JSON is parsed, so that two ids could become one.
  if (Number.isSafeInteger(value)) return String(value);
  return hasTopicSegment(value) ? value : undefined;
}

function segmentsOf(value: unknown): string[] {
  const texts = [value].flat().flatMap((one) => segmentValueText(one) ?? []);
  return [...new Set(texts)].map(topicSegment);
}
