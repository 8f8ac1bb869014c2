/**
 * Returns `value` as a part of a topic name. Letters, digits, `_` and `-` stay; every other byte of its UTF-8 form
 * becomes `:` and two hexadecimal digits. Different values give different results, and no result contains `/`, `.`, `*`
 * or a space. Throws a `TypeError` for empty text and unpaired surrogates. Stored topic names depend on this encoding,
 * and the client library has the same function.
 *
 * @example
 * const inbox = `users/${topicSegment('ada@example.org')}/inbox`; // users/ada:40example:2Eorg/inbox
 */
export function topicSegment(value: string): string {
  if (!hasTopicSegment(value)) throw new TypeError('Expected text that is not empty and has no unpaired surrogates.');
  return encodeURIComponent(value)
    .replace(/[.!~*'()]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll('%', ':');
}

export function hasTopicSegment(value: unknown): value is string {
  return typeof value === 'string' && /^\P{Surrogate}+$/u.test(value);
}
