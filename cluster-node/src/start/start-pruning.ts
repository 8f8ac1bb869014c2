import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { BackgroundTask } from '../background/background-task.ts';
import { appendMessages, setAsideFolder } from '../integrity/forks/set-aside.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { nodeHeadVerifier } from '../replication/crypto/ed25519.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { httpUrl } from '../replication/membership-report.ts';
import { PeerClient } from '../replication/peers/peer-client.ts';
import { Pruning } from '../storage/pruning/pruning.ts';
import { RetentionRules } from '../storage/retention/rules.ts';
import { DataDamage } from '../storage/store/damage.ts';
import type { NodeData } from './open-data.ts';
import type { NodeNetwork } from './open-network.ts';
import { runTask, type Startup } from './startup.ts';

/** Time limit for one request to another member, in milliseconds. It reads for some milliseconds to respond. */
const requestMs = 5_000;
/** Time between two looks at whether this node has to reconcile, in milliseconds. Retention runs as often. */
const reconcileEveryMs = 1_000;

/** Starts the background tasks that prune, and that deal with what other nodes have pruned. */
export function startPruning(
  startup: Startup,
  { store }: NodeData,
  { access }: NodeNetwork,
  node: ClusterNode,
): Pruning {
  const { config, logger, metrics, opened } = startup;
  const { pruneAfterSeconds, gossip, retention, dataDir } = config.node;
  // A file for each start, because a crash can leave a line unfinished.
  const file = `erased-elsewhere-${Math.round(systemClock.wallMs())}.jsonl`;
  const stopping = new AbortController();
  const pruning = new Pruning({
    afterSeconds: pruneAfterSeconds,
    forgetAfterMs: gossip.forgetAfterMs,
    rules: new RetentionRules(retention),
    store: store.log,
    views: store.views,
    erasures: store.erasures,
    replica: node.replica,
    checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier },
    clock: systemClock,
    peerNamed(name) {
      const member = node.replica.membership.reachable().find((one) => one.name === name);
      const signal = AbortSignal.any([stopping.signal, AbortSignal.timeout(requestMs)]);
      return member && new PeerClient({ name, http: httpUrl(member) }, access, signal);
    },
    async setAside(messages) {
      await appendMessages(setAsideFolder(dataDir), file, messages);
      logger.warn({ messages: messages.length, file }, 'set messages aside that the other nodes have erased');
    },
    retire: (reason) => node.driver.retire(reason),
    onDamage: (damage) => node.suspect(damage),
  });
  const prune = async (): Promise<number | undefined> => {
    const startedMs = systemClock.monotonicMs();
    // The pause after a slice is as long as the slice took.
    return (await pruning.prune()) ? systemClock.monotonicMs() - startedMs : undefined;
  };
  const reconcile = async (stop: AbortSignal): Promise<undefined> => {
    await pruning.reconcile(stop).catch((error: unknown) => {
      if (error instanceof DataDamage) node.suspect(error);
      throw error;
    });
  };
  runTask(
    startup,
    new BackgroundTask({ name: 'pruner', activity: 'pruning', everyMs: pruning.everyMs, run: prune, logger }),
  );
  const activity = 'catching up with pruned logs';
  runTask(
    startup,
    new BackgroundTask({ name: 'reconciler', activity, everyMs: reconcileEveryMs, run: reconcile, logger }),
  );
  // Before the tasks stop: a request to a member that hangs would delay that.
  opened.defer(() => stopping.abort());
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
