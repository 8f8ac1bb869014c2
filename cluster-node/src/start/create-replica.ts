import type { NodeConfig } from '@grapevine/shared/config/schema.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { spokenVersions } from '../network/wire/version.ts';
import { observeClockDifferences } from '../replication/clock-differences.ts';
import type { NodeReports } from '../replication/core/ports.ts';
import { Replica, type ReplicaOptions } from '../replication/core/replica.ts';
import { RetentionRules } from '../retention/rules.ts';
import type { NodeNetwork } from './join-network.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** Creates the state machine of replication and membership. */
export function createReplica(
  { config, verifier, random, metrics, clock }: Startup,
  data: NodeData,
  network: NodeNetwork,
  reports: NodeReports,
): Replica {
  const ports = { log: data.store.log, hash: nodeTreeHash, verifier, signer: data.signer, random, reports };
  const replica = new Replica(replicaOptions(config.node, data, network), ports);
  observeClockDifferences(metrics, replica, clock);
  return replica;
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
