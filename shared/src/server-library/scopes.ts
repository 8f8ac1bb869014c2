import { maxScopesLength } from '../contracts/scopes.ts';
import { isOwnScope } from '../identity/own-scopes.ts';
import { fillScopeTemplate, isScopeTemplate, segmentValueText, templateProblem } from '../identity/scope-template.ts';

/** Text that is not empty, or a whole number. */
export type ScopeValue = string | number;

/**
 * A template tag that returns the text for the claim `scope` of a token. White space separates scopes. Values are
 * encoded with `topicSegment`, so that they cannot widen a scope or add another; a list gives one scope for each of its
 * values.
 *
 * Throws a `TypeError` for an invalid scope or value, and a `RangeError` if a topic or the whole text gets too long.
 *
 * @example
 * const scope = scopes`messages:read:rooms/${['lobby', 'design']} messages:post:users/${user.id}/*`;
 */
export function scopes(
  parts: TemplateStringsArray,
  ...values: readonly (ScopeValue | readonly ScopeValue[])[]
): string {
  // In a call with a finished string, the values would already be part of the text.
  if (!Array.isArray(parts?.raw)) throw new TypeError('Expected a template: write scopes`…` without parentheses.');
  if (parts.some((part) => /[{}]/.test(part))) throw new TypeError('Expected no braces; put a $ before a value.');
  for (const value of values.flat()) {
    if (segmentValueText(value) !== undefined) continue;
    throw new TypeError(`Expected text that is not empty, or a whole number; found ${JSON.stringify(value)}.`);
  }
  const templates = parts.reduce((text, part, at) => `${text}{${at - 1}}${part}`).match(/\S+/g) ?? [];
  const filled = templates.flatMap((template): readonly string[] => {
    if (isScopeTemplate(template)) return fillScopeTemplate(template, (at) => values[Number(at)]);
    if (template.includes('{')) throw new TypeError(`${template} is not a valid scope: ${templateProblem(template)}.`);
    if (!isOwnScope(template)) throw new TypeError(`${template} is not a valid scope.`);
    return [template];
  });
  const text = [...new Set(filled)].join(' ');
  if (text.length <= maxScopesLength) return text;
  throw new RangeError(`The scopes have ${text.length} characters, expected at most ${maxScopesLength}.`);
}
