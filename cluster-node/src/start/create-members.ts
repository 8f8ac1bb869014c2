import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Task } from '../background/scheduler.ts';
import { TransferLimit } from '../background/transfer-limit.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { maxDifferenceMs } from '../reconciliation/members/agreed-clock.ts';
import { erasingSettingsOf } from '../reconciliation/members/erasing-settings.ts';
import { Members } from '../reconciliation/members/members.ts';
import { PeerClient } from '../reconciliation/peers/peer-client.ts';
import type { Replica } from '../replication/core/replica.ts';
import { httpUrl } from '../replication/membership-report.ts';
import type { DataCorruption } from '../store/corruption.ts';
import type { NodeNetwork } from './join-network.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/**
 * Time limit for one request to another member, in milliseconds. The member reads for some milliseconds to respond.
 * Segments can take longer while they keep arriving.
 */
const requestMs = 5_000;
/** Time between two looks at the members that gossip lists, in milliseconds. Retention runs as often. */
const everyMs = 1_000;
/** Members that change within this time are asked in one status poll, in milliseconds. */
const gatherMs = 20;

/**
 * Creates the `Members`, which track the other members, their clocks and their rules. `stopping` ends all requests to
 * them.
 */
export function createMembers(
  { config, clock }: Startup,
  { store }: NodeData,
  network: NodeNetwork,
  { replica, onCorruption }: { readonly replica: Replica; readonly onCorruption: (corruption: DataCorruption) => void },
  stopping: AbortSignal,
): Members {
  const { gossip } = config.node;
  return new Members({
    settings: erasingSettingsOf(config),
    isInsecure: gossip.insecure,
    forgetAfterMs: gossip.forgetAfterMs,
    store: store.log,
    views: store.views,
    hash: nodeTreeHash,
    onCorruption,
    replica,
    clock,
    peerNamed(name) {
      const member = replica.membership.reachable().find((one) => one.name === name);
      if (member === undefined) return undefined;
      const limit = new TransferLimit(clock, requestMs);
      return new PeerClient({ name, http: httpUrl(member) }, network.access, stopping, limit);
    },
  });
}

/**
 * Returns the time for new entries while this machine's clock may be ahead. A node that refuses publishes still writes
 * what it has begun, and one timestamp in the future would move all later timestamps.
 */
export function safeTimeMs({ clocks: { own, agreed } }: Members, { membership }: Replica): number | undefined {
  const isRefusing = own.wrongByMs !== undefined || (own.hasJumped && membership.reachable().length > 0);
  return isRefusing && agreed.hasHeardOthers ? agreed.wallMs() : undefined;
}

/**
 * A datagram can prove that this node's clock is wrong. An entry or a signed request shows only that some clock is
 * wrong, so the node asks the members, and continues meanwhile.
 */
export function listenForTimes({ clocks }: Members, { transport, verifier }: NodeNetwork, node: ClusterNode): void {
  const { driver, eligibility, replica } = node;
  transport.exchangeTimes({
    attestedMs: () => clocks.attestedMs,
    hear(sender, attestedMs) {
      const member = replica.membership.byOrigin(sender);
      if (member !== undefined && clocks.hear(member.name, attestedMs)) eligibility.events.emit('compared');
    },
  });
  const hint = (): void => {
    if (clocks.hint()) eligibility.events.emit('clocksDiffer');
  };
  verifier.onOtherTime = hint;
  driver.events.on('committed', (segments) => {
    const latestMs = clocks.own.rightMs + maxDifferenceMs;
    if (segments.some(({ segment }) => hlcMs(segment.head.hlc) > latestMs)) hint();
  });
}

export function askingMembers(members: Members, { driver, eligibility }: ClusterNode): Task {
  return {
    name: 'asking the other members',
    everyMs,
    firstMs: 0,
    async step() {
      await members.watch();
      eligibility.events.emit('compared');
      return Math.max(gatherMs, Math.min(everyMs, members.nextStatusPollInMs));
    },
    hurryWith(hurry) {
      driver.events.on('membersChanged', () => hurry(gatherMs));
      eligibility.events.on('clocksDiffer', () => hurry(0));
    },
  };
}
