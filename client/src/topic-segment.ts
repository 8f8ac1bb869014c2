/**
 * Returns `value` as a part of a topic name, in the form in which the gateway puts claims into scopes:
 * `users/${topicSegment(id)}/inbox`. Letters, digits, `_` and `-` stay; every other byte of its UTF-8 form becomes `:`
 * and two hexadecimal digits. Throws a `TypeError` for empty text and unpaired surrogates.
 *
 * @example
 * await grapevine.publish(`users/${topicSegment('ada@example.org')}/inbox`, 'Welcome!');
 */
export function topicSegment(value: string): string {
  if (typeof value !== 'string' || !/^\P{Surrogate}+$/u.test(value)) {
    throw new TypeError('Expected text that is not empty and has no unpaired surrogates.');
  }
  return encodeURIComponent(value)
    .replace(/[.!~*'()]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll('%', ':');
}
