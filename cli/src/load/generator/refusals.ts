/** The requests that one limit has refused. */
export interface Refusal {
  readonly code: string;
  readonly count: number;
  /** What the cluster said the first time. */
  readonly detail: string;
  /** What to change so that the load gets through. */
  readonly remedy: string;
}

/**
 * Errors do not name their limit in a field, so the limit is recognized by the error's code and text. The first match
 * wins.
 */
const remedies: readonly (readonly [code: string, words: RegExp, remedy: string])[] = [
  [
    'RATE_LIMITED',
    /this principal/,
    'Send as more users (--users, --user-tokens), or raise gateway.rateLimit.principal.',
  ],
  ['RATE_LIMITED', /this address/, 'Raise gateway.rateLimit.address: all of this load comes from one address.'],
  ['RATE_LIMITED', /this API key/, 'Use an API key with a higher --rate.'],
  ['RATE_LIMITED', /this route/, "Raise the route's `rate`."],
  ['RATE_LIMITED', /endUsers\./, 'Send as more users (--users, --user-tokens), or raise that quota of each end user.'],
  ['RATE_LIMITED', /(?:)/, 'Lower the load, or raise that limit; docs/reference/limits.md has its option.'],
  ['OVERLOADED', /(?:)/, 'Lower the load, or add instances. If the machines have time left, raise gateway.load.'],
  ['QUEUE_FULL', /(?:)/, 'Start more workers for that group, or raise its maxDepth.'],
  ['PAYLOAD_TOO_LARGE', /(?:)/, 'Lower the sizes in the profile, or raise node.maxBodyBytes and gateway.maxBodyBytes.'],
];

/** Returns what to change if an error is the refusal of a limit; undefined for other errors. */
export function remedyFor(code: string, detail: string): string | undefined {
  return remedies.find(([known, words]) => known === code && words.test(detail))?.[2];
}
