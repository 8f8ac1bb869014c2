/**
 * Returns the key that readers see when `author` publishes with `key` and the scope `messages:post`:
 * `userKey('ada', 'profile')` is `~ada~profile`. Use it to look up a state, and in filters.
 *
 * @example
 * const profiles = await grapevine.state('profiles');
 * const profile = profiles.messages.get(userKey('ada', 'profile'));
 */
export function userKey(author: string, key: string): string {
  return `~${author.replaceAll('%', '%25').replaceAll('~', '%7E')}~${key}`;
}
