import type { MessageSchemas } from '../message-schemas/message-schemas.ts';
import { ReplicaDriver } from '../node/replica-driver.ts';
import type { Members } from '../reconciliation/members/members.ts';
import { PeerClient } from '../reconciliation/peers/peer-client.ts';
import { timeArrivals } from '../replication/arrival-times.ts';
import { reportClockDifferences } from '../replication/clock-differences.ts';
import type { Replica } from '../replication/core/replica.ts';
import { httpUrl } from '../replication/membership-report.ts';
import { raiseBootEpoch } from '../store/data-directory/boot-epoch.ts';
import { safeTimeMs } from './create-members.ts';
import type { NodeNetwork } from './join-network.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

interface DrivenParts {
  readonly replica: Replica;
  readonly members: Members;
  readonly schemas: MessageSchemas;
}

/**
 * Creates the driver, which connects the replica to the store, the network and the clock. Gossip begins with `start`.
 */
export function createDriver(
  { config, directory, verifier, clock, logger, metrics }: Startup,
  { store, signer, disk, reserve }: NodeData,
  { access, transport }: NodeNetwork,
  { replica, members, schemas }: DrivenParts,
): ReplicaDriver {
  const { maxBodyBytes, gossip } = config.node;
  const driver = new ReplicaDriver({
    replica,
    publishing: { origin: signer.origin, views: store.views, agreedClock: members.clock, maxBodyBytes, schemas },
    verifier,
    segments: (peer, request, signal) =>
      new PeerClient({ name: peer.name, http: httpUrl(peer) }, access, signal).segments(request),
    store: store.log,
    disk,
    reserve,
    transport,
    clock,
    safeTimeMs: () => (gossip.insecure ? undefined : safeTimeMs(members, replica)),
    logger,
    raiseBootEpoch: (epoch) => raiseBootEpoch(directory, epoch),
  });
  driver.events.on('committed', timeArrivals(metrics, clock, signer.origin));
  driver.events.on('committed', reportClockDifferences(clock, logger));
  return driver;
}
