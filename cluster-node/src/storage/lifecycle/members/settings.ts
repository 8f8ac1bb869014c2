/** Compares the settings that all members should have alike, from one standing for each other member. */
import { majorityOf } from '../../../queues/core/ownership/voter.ts';
import type { Standing } from './roll-call.ts';
import { isMajority } from './verdicts.ts';

/** Returns the digest of the retention rules that a majority has. Without a majority, those from `before` stay. */
export function sharedRulesAmong(
  own: string,
  standings: readonly Pick<Standing, 'rules'>[],
  before: string | undefined,
): string | undefined {
  const groups = Map.groupBy([own, ...retentionOf(standings)], (digest) => digest);
  for (const [digest, { length }] of groups) if (isMajority(length, standings.length + 1)) return digest;
  return before;
}

/** The digests of the retention rules of the members that have responded. */
export function retentionOf(standings: readonly Pick<Standing, 'rules'>[]): string[] {
  // The rest of `rules` is about pruning, which erases no message that a decision could need.
  return standings.flatMap(({ rules }) => rules?.split('/', 1) ?? []);
}

/**
 * Returns the members with a list of voters of which a majority need not overlap with a majority of `own`, so that two
 * owners could decide at once. Returns none if these are fewer than the other members with a list, this node included.
 */
export function otherVotersAmong(
  own: readonly string[],
  standings: readonly Pick<Standing, 'name' | 'voters'>[],
): string[] {
  const lists = standings.flatMap(({ name, voters = [] }) => (voters.length === 0 ? [] : { name, voters }));
  const apart = lists.filter(
    ({ voters }) => majorityOf(own.length) + majorityOf(voters.length) <= new Set([...own, ...voters]).size,
  );
  return own.length === 0 || isMajority(lists.length + 1 - apart.length, lists.length + 1)
    ? []
    : apart.map(({ name }) => name);
}
