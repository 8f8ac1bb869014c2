/**
 * What processes of release 0.2.0 send differently, so that they can run beside ours. Remove an entry and its uses once the previous
 * release no longer sends it. Stored data does not belong here: that of every release opens for ever.
 */
export const previousRelease = {
  /** Its nodes greet an unknown address in this protocol version, whose messages are the same as those of version 3. */
  greetingVersion: 1,
  /** Its identity headers can end with a second member `scp` that has only some of the scopes. Scopes contain no brackets. */
  repeatedScopes: /,"scp":\[[^\]]*\]\}$/,
} as const;
