import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { BackgroundTask } from '../background/background-task.ts';
import { setAsideFolder } from '../integrity/forks/set-aside.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { nodeHeadVerifier } from '../replication/crypto/ed25519.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { Comparison } from '../storage/comparison/comparison.ts';
import { observeComparison } from '../storage/comparison/comparison-metrics.ts';
import { hasHoles } from '../storage/comparison/holes-in.ts';
import { LeftoverFile } from '../storage/comparison/leftover-file.ts';
import type { Members } from '../storage/members/members.ts';
import { RetentionRules } from '../storage/retention/rules.ts';
import { DataDamage } from '../storage/store/damage.ts';
import type { NodeData } from './open-data.ts';
import { runTask, type Startup } from './startup.ts';

/**
 * Limits of the time between two rounds of a search, in milliseconds. Within them, rounds that leave something
 * undecided again take a tenth of the time, because they repeat for as long as a member is down.
 */
const betweenRoundsMs = { min: 1_000, max: 60_000 };
/** Pause after each part of a log, in milliseconds: about as long as reading it takes. */
const pauseMs = 2;

/** Starts the background tasks that compare this node's messages with those of the other members. */
export function startComparison(
  startup: Startup,
  { store, reserve }: NodeData,
  node: ClusterNode,
  members: Members,
): Comparison {
  const { config, logger, metrics } = startup;
  const { pruneAfterSeconds, retention, dataDir } = config.node;
  const file = new LeftoverFile({ folder: setAsideFolder(dataDir), reserve, logger }, systemClock.wallMs());
  let fetched = 0;
  const comparison = new Comparison({
    pruneAfterSeconds,
    rules: new RetentionRules(retention),
    members,
    store: store.log,
    views: store.views,
    erasures: store.erasures,
    replica: node.replica,
    checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier },
    pause: () => sleep(pauseMs),
    setAside: (messages) => file.append(messages),
    requireRoom: () => reserve.requireRoom(),
    onFetched(messages, peer) {
      if (fetched === 0) logger.warn({ peer }, 'fetching messages that this node lacks although its rules keep them');
      fetched += messages;
    },
    retire: (reason) => node.driver.retire(reason),
  });
  const repeat = (name: string, activity: string, round: (stop: AbortSignal) => Promise<boolean>): BackgroundTask => {
    const { min, max } = betweenRoundsMs;
    let undecidedRounds = 0;
    const run = async (stop: AbortSignal): Promise<number> => {
      const startedMs = systemClock.monotonicMs();
      const isUndecided = await round(stop).catch((error: unknown) => {
        if (error instanceof DataDamage) node.suspect(error);
        throw error;
      });
      node.fitness.events.emit('compared');
      undecidedRounds = isUndecided ? undecidedRounds + 1 : 0;
      if (undecidedRounds < 2) return min;
      return Math.max(min, Math.min(max, 9 * (systemClock.monotonicMs() - startedMs)));
    };
    const task = new BackgroundTask({ name, activity, everyMs: min, run, logger });
    runTask(startup, task);
    return task;
  };
  repeat('leftovers', 'catching up with pruned logs', (stop) => comparison.removeLeftovers(stop));
  repeat('holes', 'fetching messages that were erased too early', (stop) => comparison.fillHoles(stop));
  observeComparison(metrics, comparison, () => fetched);
  // In insecure mode, no member can be asked, so every round would read the same holes in vain.
  if (config.node.gossip.insecure) return comparison;
  const vouching = repeat('doubts', 'asking other members to vouch for holes', (stop) => comparison.vouch(stop));
  // Until these rounds end, the node's slots pause.
  const hurry = (): void => vouching.hurry(0);
  node.driver.events.on('membersChanged', hurry);
  node.driver.events.on('committed', (segments) => segments.some(({ segment }) => hasHoles(segment)) && hurry());
  hurry();
  return comparison;
}
