/**
 * What processes of release 0.4.0 send or expect, so that they can run beside ours. Remove an entry and its uses once
 * the previous release no longer needs it. Members that only newer nodes send need no entry: their schemas have
 * defaults. Stored data does not belong here: that of every release opens for ever.
 */
export const previousRelease = {
  /**
   * Its identity headers can have three members `scp`. The second has the scopes for shared keys, and the last has the
   * others. Scopes contain no brackets.
   */
  furtherScopes: /^\{"scp":\[\],"scp":(\[[^\]]*\]),/,
} as const;
