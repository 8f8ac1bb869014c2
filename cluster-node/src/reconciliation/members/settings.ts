/** Compares the settings that all members should have alike. Each function gets the status of every other member. */
import { isMajority, majorityOf } from '../../replication/core/members/majority.ts';
import type { PeerStatus } from './status-poll.ts';

/** Returns the digest of the retention rules that a majority has. Without a majority, returns `before`. */
export function sharedRulesAmong(
  own: string,
  statuses: readonly Pick<PeerStatus, 'rules'>[],
  before: string | undefined,
): string | undefined {
  const groups = Map.groupBy([own, ...retentionOf(statuses)], (digest) => digest);
  for (const [digest, { length }] of groups) if (isMajority(length, statuses.length + 1)) return digest;
  return before;
}

/** The digests of the retention rules of the members that have responded. */
export function retentionOf(statuses: readonly Pick<PeerStatus, 'rules'>[]): string[] {
  // `rules` has the form `DIGEST/pruneAfterSeconds`. The second part is ignored, because pruning removes only entries
  // that are erased already, and so no message that a decision could need.
  return statuses.flatMap(({ rules }) => rules?.split('/', 1) ?? []);
}

/**
 * Returns the members whose lists of voters conflict with `own`: a majority of their list need not overlap with a
 * majority of `own`, so two owners could decide at once. For example, with the lists `a, b, c` and `b, c, d`, the
 * majorities `a, b` and `c, d` do not overlap. Returns no members if most nodes with a list are on this node's side.
 */
export function otherVotersAmong(
  own: readonly string[],
  statuses: readonly Pick<PeerStatus, 'name' | 'voters'>[],
): string[] {
  const lists = statuses.flatMap(({ name, voters = [] }) => (voters.length === 0 ? [] : { name, voters }));
  const apart = lists.filter(
    ({ voters }) => majorityOf(own.length) + majorityOf(voters.length) <= new Set([...own, ...voters]).size,
  );
  return own.length === 0 || isMajority(lists.length + 1 - apart.length, lists.length + 1)
    ? []
    : apart.map(({ name }) => name);
}
