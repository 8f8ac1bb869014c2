import type { Mutant } from './mutant.ts';

const scenarios = 'test/sim/pruning/pruning.long.test.ts';
const store = 'cluster-node/src/reconciliation/pruning/pruner.long.test.ts';

function mutant(name: string, file: string, find: string, replace: string, test = scenarios): Mutant {
  return { name, patches: [{ file: `cluster-node/src/${file}`, find, replace }], caughtBy: { test } };
}

/** One for each rule of pruning. */
export const pruningMutants: readonly Mutant[] = [
  {
    name: 'prunes messages that are retained',
    patches: [
      {
        file: 'cluster-node/src/reconciliation/pruning/prune-block.ts',
        find: ' || !isAllErased(segment)',
        replace: '',
      },
      // Without the node's own check, so that the simulator has to notice.
      {
        file: 'cluster-node/src/store/replace-segments.ts',
        find: 'before.every(isAllErased)',
        replace: 'true',
      },
    ],
    caughtBy: { test: scenarios },
  },
  mutant('prunes before the period is over', 'reconciliation/pruning/pruner.ts', 'block.sinceMs > dueMs || ', ''),
  mutant(
    'prunes what a member lacks',
    'reconciliation/pruning/prune-block.ts',
    '!common.includes({ origin, seq: segment.head.size - 1 })',
    'false',
  ),
  mutant(
    'prunes beside an earlier release',
    'reconciliation/pruning/pruning.ts',
    "      if (response !== 'same-rules')",
    "if (response === 'earlier-release') return []; if (response !== 'same-rules')",
  ),
  mutant(
    'takes other rules for its own',
    'reconciliation/members/status-poll.ts',
    'state.rules === settings.rulesDigest',
    'true',
  ),
  mutant(
    'forgets absent members when it restarts',
    'reconciliation/members/roster.ts',
    'stored(parts.store.flushed);\n    this.#unheard',
    'new Map(); this.#unheard',
  ),
  mutant(
    'accepts a pruned range over new messages',
    'replication/core/commits/erasure-guard.ts',
    'Math.max(this.#smallestAgeMs, this.#pruneAfterMs)',
    '0',
  ),
  mutant(
    'prunes the end of a log that a member can continue',
    'reconciliation/comparison/overtaken-log.ts',
    ', poll.prunedFrom ?? size',
    '',
  ),
  mutant(
    'gives up the end of an overtaken log without a majority',
    'reconciliation/comparison/overtaken-log.ts',
    'lasting > 0 && ',
    'false && ',
  ),
  mutant(
    'destroys stale messages',
    'reconciliation/comparison/stale-messages.ts',
    'await setAside(messages, kind)',
    '',
  ),
  mutant('shows what a pruned record has erased', 'views/append-segment.ts', 'noteMissed(batch, segment);', ''),
  mutant(
    'reconciles only after pruned ranges',
    'views/append-segment.ts',
    'noteMissed(batch, segment);',
    'if (isPrunedRange(segment)) noteMissed(batch, segment);',
  ),
  mutant(
    'believes a single authoritative member',
    'reconciliation/members/verdicts.ts',
    'isMajorityOfAll(votes, countsForGivingUp)',
    'votes.some(countsForGivingUp)',
    'test/sim/pruning/reconciliation.long.test.ts',
  ),
  mutant(
    'serves reads with a token before it has compared',
    'api/consistency.ts',
    'service.eligibility.comparison?.reviewReadHold()',
    'false',
    'test/sim/pruning/reads-at-old-data.long.test.ts',
  ),
  mutant(
    'keeps writing to a log that ends inside a pruned range',
    'reconciliation/comparison/comparison.ts',
    'if (isWriting)',
    'if (false)',
  ),
  mutant(
    'keeps the views of messages that a pruned range has repaired',
    'integrity/corruption/repair-segment.ts',
    'forgetErased(batch, indexes, prunedRange);',
    '',
  ),
  mutant(
    'lets earlier releases open data with pruned ranges',
    'store/schema.ts',
    'versionWithPrunedRanges = 2',
    'versionWithPrunedRanges = 1',
    store,
  ),
  mutant(
    'keeps the ids of pruned entries in the index',
    'reconciliation/pruning/pruner.ts',
    '(await store.maintain(dropDeadRecords))',
    'false',
    store,
  ),
  mutant(
    'prunes the segment that names an object of the archive',
    'reconciliation/pruning/prune-block.ts',
    'usesArchive(batch) ?',
    'false ?',
    store,
  ),
  mutant(
    'prunes what the archive still has to erase',
    'reconciliation/pruning/prune-block.ts',
    'hasNotes(batch, { origin, seq: start })',
    'false',
    store,
  ),
  mutant(
    'leaves copies of texts when it deletes segments',
    'store/lmdb/lmdb-key-value.ts',
    'deleted.length === 0 ?',
    'true ?',
    'cluster-node/src/store/lmdb/pack-pages.test.ts',
  ),
];
