/**
 * What processes of release 0.3.0 send or expect, so that they can run beside ours. Remove an entry and its uses once
 * the previous release no longer needs it. Members that only newer nodes send need no entry: their schemas have
 * defaults. Stored data does not belong here: that of every release opens for ever.
 */
export const previousRelease = {
  /**
   * Its identity headers can begin with a further member `scp`, which has some of the caller's scopes. Scopes contain
   * no brackets.
   */
  leadingScopes: /^\{"scp":(\[[^\]]*\]),/,
  /** Its owners refuse to give a group a filter, a limit or `keepResults` while the vote of any voter lacks this. */
  requiredInVotes: { knowsAddedRules: true },
} as const;
