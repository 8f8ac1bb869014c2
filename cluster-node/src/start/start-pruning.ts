import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { BackgroundTask } from '../background/background-task.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { nodeHeadVerifier } from '../replication/crypto/ed25519.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { Pruning, type PruningParts } from '../storage/pruning/pruning.ts';
import type { NodeData } from './open-data.ts';
import { runTask, type Startup } from './startup.ts';

/** Starts the background task that prunes. */
export function startPruning(
  startup: Startup,
  { store, archived }: NodeData,
  node: ClusterNode,
  others: Pick<PruningParts, 'members' | 'comparison'>,
): Pruning {
  const { config, logger, metrics } = startup;
  const pruning = new Pruning({
    ...others,
    pruneAfterSeconds: config.node.pruneAfterSeconds,
    isArchiveOff: archived === undefined,
    store: store.log,
    views: store.views,
    replica: node.replica,
    checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier },
    onDamage: (damage) => node.suspect(damage),
  });
  const prune = async (): Promise<number | undefined> => {
    const startedMs = systemClock.monotonicMs();
    // The pause after a slice is as long as the slice took.
    return (await pruning.prune()) ? systemClock.monotonicMs() - startedMs : undefined;
  };
  runTask(
    startup,
    new BackgroundTask({ name: 'pruner', activity: 'pruning', everyMs: pruning.everyMs, run: prune, logger }),
  );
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
