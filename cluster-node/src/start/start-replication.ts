import type { NodeConfig } from '@grapevine/shared/config/schema.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { spokenVersions } from '../network/wire/version.ts';
import { ClusterNode } from '../node/cluster-node.ts';
import { observeNode } from '../node/node-metrics.ts';
import { PeerClient } from '../reconciliation/peers/peer-client.ts';
import { timeArrivals } from '../replication/arrival-times.ts';
import { observeClockDifferences, reportClockDifferences } from '../replication/clock-differences.ts';
import type { ReplicaOptions } from '../replication/core/replica.ts';
import { httpUrl } from '../replication/membership-report.ts';
import { RetentionRules } from '../retention/rules.ts';
import { raiseBootEpoch } from '../store/data-folder/boot-epoch.ts';
import { createIntegrity } from './create-integrity.ts';
import type { NodeNetwork } from './join-network.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** Creates the node, which begins to gossip immediately. `stopping` ends its requests for comparisons and repairs. */
export function startReplication(
  startup: Startup,
  data: NodeData,
  network: NodeNetwork,
  stopping: AbortSignal,
): ClusterNode {
  const { config, clock, random, logger, metrics, opened } = startup;
  const { store, signer } = data;
  const { access, transport } = network;
  const node = new ClusterNode({
    options: replicaOptions(config.node, data, network),
    ports: { hash: nodeTreeHash, signer, random },
    verifier: startup.verifier,
    segments: (peer, request, signal) =>
      new PeerClient({ name: peer.name, http: httpUrl(peer) }, access, signal).segments(request),
    store: store.log,
    views: store.views,
    bodies: data.bodies,
    schemas: store.schemas,
    revocations: store.revocations,
    integrity: (self) => createIntegrity(startup, self, access, stopping, store.parity),
    disk: data.disk,
    reserve: data.reserve,
    transport,
    clock,
    logger,
    raiseBootEpoch: (epoch) => raiseBootEpoch(startup.folder, epoch),
    maxBodyBytes: config.node.maxBodyBytes,
    voters: config.node.queues.voters,
  });
  opened.defer(() => node.stop());
  network.registry.onChange((seeds) => node.driver.applySeeds(seeds));
  node.driver.events.on('committed', timeArrivals(metrics, clock, signer.origin));
  node.driver.events.on('committed', reportClockDifferences(clock, logger));
  observeNode(metrics, node, transport.counts, network.datagrams.counts);
  observeClockDifferences(metrics, node.replica, clock);
  return node;
}

function replicaOptions(settings: NodeConfig, data: NodeData, network: NodeNetwork): ReplicaOptions {
  const { intervalMs, fanout, suspectAfterMs, deadAfterMs, forgetAfterMs, catchUpBytes } = settings.gossip;
  const { host, registry, maxDatagramBytes } = network;
  return {
    self: {
      name: settings.name,
      origin: data.signer.origin,
      bootEpoch: data.bootEpoch,
      incarnation: 0,
      heartbeat: 0,
      state: 'alive',
      versions: spokenVersions,
      udp: { host, port: settings.udpPort },
      http: { host, port: settings.httpPort },
      tls: settings.tls !== undefined,
      catchingUp: false,
    },
    keepsOrigin: data.keepsOrigin,
    seeds: registry.peers(),
    expectsPeers: settings.registry.kind !== 'static',
    intervalMs,
    fanout,
    pushes: settings.gossip.push,
    maxDatagramBytes,
    seedsOnly: settings.gossip.insecure,
    suspectAfterMs,
    deadAfterMs,
    forgetAfterMs,
    queueBytes: settings.queueBytes,
    catchUpBytes,
    pruneAfterMs: settings.pruneAfterSeconds && settings.pruneAfterSeconds * 1_000,
    smallestRetentionMs: new RetentionRules(settings.retention).smallestAgeMs,
  };
}
