import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Task } from '../background/scheduler.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { Members } from '../reconciliation/members/members.ts';
import { Pruning, type PruningParts } from '../reconciliation/pruning/pruning.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

export function createPruning(
  { metrics }: Omit<Startup, 'config'>,
  { store }: NodeData,
  others: Pick<PruningParts, 'replica' | 'comparison' | 'onCorruption'> & { readonly members: Members },
): Pruning {
  const { pruneAfterSeconds, archive } = others.members.settings.own;
  const pruning = new Pruning({
    ...others,
    pruneAfterSeconds,
    isArchiveOff: archive === undefined,
    store: store.log,
    views: store.views,
    checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier },
  });
  const { counter, gauge } = scrapedMetrics(metrics);
  counter(
    'grapevine_pruned_entries_total',
    'Erased entries that this node has pruned.',
    () => pruning.report()?.prunedEntries ?? 0,
  );
  gauge(
    'grapevine_pruning_held_up_by_members',
    'Members that hold up pruning.',
    () => pruning.report()?.heldUpBy.length ?? 0,
  );
  return pruning;
}

export function pruningEntries(pruning: Pruning): Task {
  return {
    name: 'pruning',
    everyMs: pruning.everyMs,
    step: async () => ((await pruning.prune()) ? 'more' : undefined),
  };
}
