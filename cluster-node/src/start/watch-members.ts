import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { BackgroundTask } from '../background/background-task.ts';
import { TransferLimit } from '../background/transfer-limit.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { httpUrl } from '../replication/membership-report.ts';
import { PeerClient } from '../replication/peers/peer-client.ts';
import { Members } from '../storage/members/members.ts';
import { RetentionRules } from '../storage/retention/rules.ts';
import type { NodeData } from './open-data.ts';
import type { NodeNetwork } from './open-network.ts';
import { runTask, type Startup } from './startup.ts';

/**
 * Time limit for one request to another member, in milliseconds. It reads for some milliseconds to respond. Segments
 * can take longer while they keep arriving.
 */
const requestMs = 5_000;
/** Time between two looks at the members that gossip lists, in milliseconds. Retention runs as often. */
const everyMs = 1_000;
/** Members that change within this time are asked in one roll call, in milliseconds. */
const gatherMs = 20;

/** Starts to follow the other members, their clocks and their rules. `stopping` ends all requests to them. */
export function watchMembers(
  startup: Startup,
  { store }: NodeData,
  { access }: NodeNetwork,
  { replica, driver, fitness }: ClusterNode,
  stopping: AbortSignal,
): Members {
  const { config, logger } = startup;
  const { pruneAfterSeconds, gossip, retention, queues } = config.node;
  const members = new Members({
    rules: new RetentionRules(retention),
    pruneAfterSeconds,
    voters: queues.voters,
    forgetAfterMs: gossip.forgetAfterMs,
    store: store.log,
    views: store.views,
    replica,
    clock: systemClock,
    peerNamed(name) {
      const member = replica.membership.reachable().find((one) => one.name === name);
      if (member === undefined) return undefined;
      const limit = new TransferLimit(systemClock, requestMs);
      return new PeerClient({ name, http: httpUrl(member) }, access, stopping, limit);
    },
  });
  const run = async (): Promise<number> => {
    await members.watch();
    fitness.events.emit('compared');
    return Math.max(gatherMs, Math.min(everyMs, members.nextRollCallInMs));
  };
  const task = new BackgroundTask({ name: 'members', activity: 'asking the other members', everyMs, run, logger });
  runTask(startup, task);
  task.hurry(0);
  driver.events.on('membersChanged', () => task.hurry(gatherMs));
  return members;
}
