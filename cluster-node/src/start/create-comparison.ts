import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Task } from '../background/scheduler.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import type { ReplicaDriver } from '../node/replica-driver.ts';
import { Comparison } from '../reconciliation/comparison/comparison.ts';
import { observeComparison } from '../reconciliation/comparison/comparison-metrics.ts';
import { hasHashOnlyEntries } from '../reconciliation/comparison/hash-only-entries.ts';
import { RoundPace, usualPauseMs } from '../reconciliation/comparison/round-pace.ts';
import { StaleMessageFile } from '../reconciliation/comparison/stale-message-file.ts';
import type { Members } from '../reconciliation/members/members.ts';
import { DataCorruption } from '../store/corruption.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** Pause after each part of a log, in milliseconds: about as long as reading it takes. */
const pauseMs = 2;

/** Creates the `Comparison`, which compares this node's messages with the messages of the other members. */
export function createComparison(
  { directory, clock, logger, metrics }: Omit<Startup, 'config'>,
  { store, reserve, archived }: NodeData,
  driver: ReplicaDriver,
  members: Members,
): Comparison {
  const { own, rules } = members.settings;
  const file = new StaleMessageFile({ directory, reserve, logger }, clock.wallMs());
  let fetched = 0;
  const comparison = new Comparison({
    pruneAfterSeconds: own.pruneAfterSeconds,
    rules,
    members,
    store: store.log,
    views: store.views,
    erasures: store.erasures,
    archive: archived?.archive,
    replica: driver.replica,
    checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier },
    pause: () => pause(pauseMs, undefined, clock),
    setAside: (messages, kind) => file.append(messages, kind),
    requireSpace: () => reserve.requireSpace(),
    onFetched(messages, peer) {
      if (fetched === 0) logger.warn({ peer }, 'fetching messages that this node lacks although its rules keep them');
      fetched += messages;
    },
    retire: (reason) => driver.retire(reason),
    onOverdue: () => logger.warn('serving all reads again, although this node may still show erased messages'),
  });
  observeComparison(metrics, comparison, () => fetched);
  return comparison;
}

export function removingStaleMessages(comparison: Comparison, node: ClusterNode): Task {
  return inRounds('catching up with pruned logs', node, (stop) => comparison.removeStaleMessages(stop));
}

export function refetchingBodies(comparison: Comparison, node: ClusterNode): Task {
  return inRounds('fetching messages that were erased too early', node, (stop) => comparison.refetchBodies(stop));
}

/**
 * A node with unverified hash-only entries pauses its slots. So this task starts at once whenever there may be such
 * hash-only entries.
 */
export function askingToVerify(comparison: Comparison, node: ClusterNode): Task {
  return inRounds('asking other members to verify hash-only entries', node, (stop) => comparison.verify(stop), 0);
}

/**
 * `round` resolves with whether it has left something undecided. A round begins `soonMs` after the start, after a
 * change of the members, and after the arrival of hash-only entries.
 */
function inRounds(
  name: string,
  node: ClusterNode,
  round: (stop: AbortSignal) => Promise<boolean>,
  soonMs = usualPauseMs,
): Task {
  const pace = new RoundPace();
  return {
    name,
    everyMs: usualPauseMs,
    firstMs: soonMs,
    async step(stop, tookMs) {
      const isUndecided = await round(stop).catch((error: unknown) => {
        if (error instanceof DataCorruption) node.suspect(error);
        throw error;
      });
      node.eligibility.events.emit('compared');
      pace.noteRound(isUndecided);
      return pace.pauseAfter(tookMs());
    },
    hurryWith(hurry) {
      const wake = (): void => {
        pace.endCalm();
        hurry(soonMs);
      };
      node.driver.events.on('membersChanged', wake);
      node.driver.events.on(
        'committed',
        (segments) => segments.some(({ segment }) => hasHashOnlyEntries(segment)) && wake(),
      );
      // A status poll can make hash-only entries unverified too, for example when the agreed time has gone back.
      node.eligibility.events.on(
        'compared',
        () => pace.isCalm && node.eligibility.comparison?.hasUnverifiedEntries && wake(),
      );
    },
  };
}
