import type { Mutant } from './mutant.ts';

const scenarios = { test: 'test/sim/bad-member/scenarios.long.test.ts' };

function mutant(
  name: string,
  file: string,
  [find, replace]: readonly [string, string],
  caughtBy: Mutant['caughtBy'] = { simulation: 'bad member' },
): Mutant {
  return { name, patches: [{ file: `cluster-node/src/${file}`, find, replace }], caughtBy };
}

/** One for each rule that keeps a single member's mistake from destroying anything. */
export const badMemberMutants: readonly Mutant[] = [
  mutant(
    'follows its own clock',
    'reconciliation/members/agreed-clock.ts',
    ['Math.min(this.#own.wallMs(), Math.floor(this.monotonicMs() + offsetMs))', 'this.#own.wallMs()'],
    scenarios,
  ),
  mutant(
    'follows its own clock after a start',
    'reconciliation/members/agreed-clock.ts',
    ['this.#mayActAlone() ? this.#own.wallMs() : 0', 'this.#own.wallMs()'],
    scenarios,
  ),
  mutant(
    'trusts what it has erased by an unconfirmed clock',
    'reconciliation/members/early-expiry.ts',
    ['await store.maintain(noteUnconfirmedClock)', 'void 0'],
    scenarios,
  ),
  mutant(
    'forgets the majority while it is cut off',
    'reconciliation/members/roster.ts',
    ['!isMajority(membership.reachable().length + 1, this.#origins.size + 1)', 'false'],
    scenarios,
  ),
  mutant(
    'overlooks members that only others know',
    'reconciliation/members/status-poll.ts',
    ['[...statuses, ...absent.map(unreachable)]', 'statuses'],
    scenarios,
  ),
  mutant(
    'takes a member that has missed erasures for authoritative',
    'reconciliation/members/vote.ts',
    ['isAuthoritativeOnceCurrent(vote) && ', 'vote.hasSameRules && '],
    scenarios,
  ),
  mutant(
    'counts members that have to compare',
    'reconciliation/members/verdicts.ts',
    [' && hasCompared', ''],
    scenarios,
  ),
  mutant('empties the archive by itself', 'archive/archiving/erasable-bodies.ts', [
    'await erasedEverywhere(origin, erased)',
    'new Set(erased)',
  ]),
  mutant('leaves expired bodies in the archive', 'reconciliation/members/verdicts.ts', [
    "votes.every((vote) => hasOnlyHash(vote) && vote.branch !== 'unproven')",
    'false',
  ]),
  mutant(
    'keeps the hash-only entries that it has copied',
    'store/erasure-notes/missed-entries.ts',
    ['  markUnverified(batch, segment);', ''],
    scenarios,
  ),
  mutant('keeps the hash-only entries that its earlier rules have made', 'retention/progress.ts', [
    'unconfirmedEntries.addAll(batch);',
    '{}',
  ]),
  mutant(
    'prunes unconfirmed hash-only entries',
    'reconciliation/pruning/pruning.ts',
    ['unconfirmed === undefined || ', 'true || '],
    scenarios,
  ),
  mutant(
    'fetches from a member that has missed an erasure',
    'reconciliation/comparison/hash-only-search.ts',
    ['.filter(isAuthoritative)', ''],
    scenarios,
  ),
  mutant(
    'fetches other bytes than its tree has',
    'reconciliation/comparison/refetch-bodies.ts',
    ['!equalBytes(id, treeOf(batch, origin).node(0, seq))', 'false'],
    scenarios,
  ),
  mutant(
    'fetches what was erased on request',
    'reconciliation/comparison/refetch-bodies.ts',
    ['isErased || !isKept(parts, entry, id, copy)', 'false'],
    scenarios,
  ),
  mutant(
    'forgets what it has erased on request',
    'store/erasure-notes/remains.ts',
    ['  markRequested(batch, origin, seq);\n', ''],
    scenarios,
  ),
];
