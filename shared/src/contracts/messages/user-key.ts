/**
 * The keys of end users are stored under their authors' names, as `~AUTHOR~KEY`. Two authors therefore never write the
 * same key, and nodes need not agree on who was first.
 */

/**
 * Returns the key that readers see when the end user `author` publishes with `key`. The client library has the same
 * function.
 */
export function userKey(author: string, key: string): string {
  return `~${author.replaceAll('%', '%25').replaceAll('~', '%7E')}~${key}`;
}

/** Whether `key` has the form that `userKey` returns, for any author. */
export function isUserKey(key: string): boolean {
  return /^~[^~]+~./s.test(key);
}

/** Returns a stored key as its author wrote it: `A1` for `~ada~A1`, and also for `A1`. */
export function writtenKey(key: string): string {
  return isUserKey(key) ? key.slice(key.indexOf('~', 1) + 1) : key;
}
