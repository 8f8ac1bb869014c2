import { networkInterfaces } from 'node:os';
import { systemClock } from '@grapevine/shared/clock.ts';
import type { Config, NodeConfig } from '@grapevine/shared/config/schema.ts';
import { watchCertificateExpiry } from '@grapevine/shared/http/certificate-expiry.ts';
import { directFetch } from '@grapevine/shared/http/direct-fetch.ts';
import { MutualTls, type PeerFetch } from '@grapevine/shared/http/mutual-tls.ts';
import { IdentitySigner, IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { exposeIdentityRefusals } from '@grapevine/shared/identity/identity-metrics.ts';
import { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import { createMetrics } from '@grapevine/shared/metrics.ts';
import { systemRandom } from '@grapevine/shared/random.ts';
import { isWildcard } from '@grapevine/shared/registry/one-machine.ts';
import type { PeerRegistry } from '@grapevine/shared/registry/peer-registry.ts';
import type { StartedService } from '@grapevine/shared/run-service.ts';
import { openTracing } from '@grapevine/shared/tracing/open-tracing.ts';
import type { Logger } from 'pino';
import { observeArchive, observeUsedBytes } from './archive/archive-metrics.ts';
import { ArchiveReader } from './archive/archive-reader.ts';
import { Archiver } from './archive/archiver.ts';
import { localBodies } from './archive/bodies.ts';
import { openArchive } from './archive/open-archive.ts';
import { timeArrivals } from './arrival-times.ts';
import { observeClockDifferences, reportClockDifferences } from './clock-differences.ts';
import { LogCloser } from './closed-logs/log-closer.ts';
import type { ReplicaOptions } from './core/replica.ts';
import { AheadVerifier } from './crypto/ahead-verifier.ts';
import { nodeHeadVerifier } from './crypto/ed25519.ts';
import { fastTreeHash } from './crypto/fast-tree-hash.ts';
import { Repairer } from './damage/repairer.ts';
import { Repairs } from './damage/repairs.ts';
import { Scrubber } from './damage/scrubber.ts';
import { claimBootEpoch, raiseBootEpoch } from './data-folder/boot-epoch.ts';
import { claimFolder } from './data-folder/folder-owner.ts';
import { retireOriginKey } from './data-folder/origin-key.ts';
import { type AdoptParts, AdoptRun } from './forks/adopt-run.ts';
import { ForkWatch } from './forks/fork-watch.ts';
import { setAsideFolder } from './forks/set-aside.ts';
import type { SegmentSource } from './http/catch-up-stream.ts';
import { type PeerAccess, PeerClient } from './http/peer-client.ts';
import { peerSegments } from './http/peer-segments.ts';
import { requireMember } from './http/require-member.ts';
import { startNodeHttp } from './http/server.ts';
import { httpUrl } from './membership-report.ts';
import { ClusterNode } from './node.ts';
import { observeNode } from './node-metrics.ts';
import { openNodeStore } from './node-store.ts';
import { clockSetBack, openOwnOrigin, retireCopiedOrigin } from './own-origin.ts';
import { type OpenQueues, openQueues } from './queue-driver/open-queues.ts';
import { observeQueues } from './queue-driver/queue-metrics.ts';
import { openRegistry } from './registry/open-registry.ts';
import { Eraser } from './retention/eraser.ts';
import { Retention } from './retention/retention.ts';
import { observeRetention } from './retention/retention-metrics.ts';
import { RetentionRules } from './retention/rules.ts';
import { noWork } from './retention/unfinished-work.ts';
import { StoreHealth } from './store-health.ts';
import { advertisedHost } from './transport/advertised-host.ts';
import { SealedTransport } from './transport/sealed-transport.ts';
import { type SealingOptions, sealWithKeys } from './transport/sealing-keys.ts';
import { openUdpTransport } from './transport/udp-transport.ts';
import { usualDatagramBytes } from './transport/usual-datagram-bytes.ts';
import { signLastCommit } from './unsigned-commit.ts';
import { waitForRoom } from './wait-for-room.ts';
import type { DatagramOpener, DatagramSealer } from './wire/datagram.ts';
import { PlainOpener, PlainSealer } from './wire/plain.ts';
import { spokenVersions } from './wire/version.ts';

/** Time for pending requests after a stop signal, in milliseconds. It is shorter than the time for the whole stop. */
const drainMs = 4_000;
/** Time in which callers learn that this node is stopping, in milliseconds. They still use idle connections in this time. */
const idleGraceMs = 2_000;
/**
 * Time limit for comparing all logs with those of one peer, in milliseconds. A comparison that takes longer is retried
 * later.
 */
const comparisonMs = 30_000;

/**
 * Starts one node. Throws the errors of `openNodeStore` and `claimFolder`, `CONFIG_INVALID` or `PORT_TAKEN`. After an
 * error, everything is closed again.
 */
export async function startNodeService(config: Config, logger: Logger): Promise<StartedService> {
  const settings = config.node;
  await using opened = new AsyncDisposableStack();
  const metrics = createMetrics('cluster-node', settings.name);
  const tracing = await openTracing(config.tracing, { name: settings.name, instance: settings.name }, logger);
  opened.defer(() => tracing?.stop());
  const disk = new StoreHealth(metrics, logger);
  const store = await openNodeStore(settings.dataDir, disk);
  opened.defer(() => store.close());
  claimFolder(settings.dataDir, settings.name);
  if (store.recovered.length > 0) logger.error({ origins: store.recovered }, 'rebuilt damaged trees or heads');
  const { signer, keepsOrigin, bootEpoch } = await waitForRoom(async () => {
    await signLastCommit(store.log, settings.dataDir, logger);
    retireCopiedOrigin(settings.dataDir, logger);
    const origin = openOwnOrigin(settings.dataDir, { heads: store.log.heads(), wallMs: systemClock.wallMs(), logger });
    return { ...origin, bootEpoch: claimBootEpoch(settings.dataDir, systemClock) };
  }, logger);
  const { host, udpPort: port } = settings;
  const advertised = advertisedHost(settings, networkInterfaces());
  if (isWildcard(host))
    logger.info(advertised, 'other nodes use this host to reach this node; change it with node.advertiseHost');
  const { clusterKeyFile: path, rotateAfterMs } = config.secrets;
  const keys = await KeyFile.open({ path, rotateAfterMs, clock: systemClock, log: logger });
  opened.defer(() => keys.stop());
  const identityKeys = keys.identityKeys('node-identity');
  const registry = await openRegistry(settings, logger);
  opened.defer(() => registry.stop());
  const socket = await openUdpTransport({
    name: `${settings.name} gossip`,
    host,
    port,
    portFlag: 'node.udpPort or GRAPEVINE_NODE__UDP_PORT',
  });
  opened.defer(() => socket.close());
  const transport = new SealedTransport({
    transport: socket,
    ...(await protection(settings.gossip.insecure, { keys, origin: signer.origin, bootEpoch, logger })),
    maxDatagramBytes: largestDatagram(settings),
  });
  const tls = settings.tls === undefined ? undefined : await MutualTls.open({ files: settings.tls, log: logger });
  opened.defer(() => tls?.stop());
  watchCertificateExpiry(metrics, { 'node.tls': tls }, { clock: systemClock, log: logger });
  const access: PeerAccess = {
    signer: new IdentitySigner(identityKeys, 'node', systemClock),
    subject: `node:${settings.name}`,
    fetch: settings.gossip.insecure ? rejectCalls : (tls?.fetch ?? directFetch),
  };
  const checks = { hash: fastTreeHash, verifier: nodeHeadVerifier };
  const archive = openArchive(config.archive, settings.name);
  const archived = archive && new ArchiveReader({ archive, data: store.log.flushed, hash: fastTreeHash });
  if (archived !== undefined) store.log.restoreWith((segment) => archived.segment(segment));
  const bodies = archived ?? localBodies;
  const source = peerSegments({
    peers: () => node.members().filter(({ name }) => name !== node.name),
    access,
    random: systemRandom,
  });
  const repairer = new Repairer({
    store: store.log,
    checks,
    source,
    clock: systemClock,
    logger,
  });
  const scrubber = new Scrubber({
    store: store.log,
    checks,
    repairer,
    options: settings.scrub,
    clock: systemClock,
    logger,
    commits: () => node.replica.counts.commits,
  });
  const repairs = new Repairs({
    node: settings.name,
    store: store.log,
    checks,
    repairer,
    forks: () => forks.list(),
    adopt: (request, stop) => new AdoptRun(adoption, request, stop),
    logger,
  });
  const { promise: ended, resolve: end } = Promise.withResolvers<string>();
  let isRetired = false;
  // All state of this process belongs to its origin. A restart is the simplest way to change it.
  const moveToNewOrigin = (reason: string): void => {
    if (isRetired) return;
    isRetired = true;
    node.retire(reason);
    retireOriginKey(settings.dataDir, signer.origin);
    logger.error({ origin: signer.origin, reason }, 'retired this origin; restarting with a new one');
    end(`moving to a new origin: ${reason}`);
  };
  const forks = new ForkWatch({
    service: () => node,
    store: store.log,
    checks,
    historyOf: (peer) => new PeerClient(peer, access, AbortSignal.timeout(comparisonMs)),
    intervalMs: settings.scrub.compareMs,
    random: systemRandom,
    clock: systemClock,
    logger,
    onFork: (fork) => {
      if (fork.origin === signer.origin && fork.endedMs === null)
        moveToNewOrigin(`its log forked at entry ${fork.seq}`);
    },
  });
  const adoption: AdoptParts = {
    store: store.log,
    bodies,
    checks,
    source,
    compareWith: async (peer) => forks.compareWith(requireMember(node, peer)),
    overcome: (origin, seq) => forks.overcome(origin, seq),
    holder: {
      hold: (origin) => {
        node.holdLog(origin);
        scrubber.logReplaced(origin);
      },
      release: (origin, adopted) => {
        node.resumeLog(origin);
        scrubber.logReplaced(origin);
        queues?.driver.logReplaced(origin, adopted);
      },
    },
    folder: setAsideFolder(settings.dataDir),
    ownOrigin: signer.origin,
    clock: systemClock,
    logger,
  };
  const noteArrivals = timeArrivals(metrics, systemClock, signer.origin);
  const noteDates = reportClockDifferences(systemClock, logger);
  let queues: OpenQueues | undefined;
  const node = new ClusterNode({
    options: {
      ...replicaOptions(settings, advertised.host, { origin: signer.origin, bootEpoch, registry }),
      keepsOrigin,
    },
    ports: { hash: fastTreeHash, signer, random: systemRandom },
    verifier: new AheadVerifier(),
    segments: segmentsOfPeers(access),
    store: store.log,
    views: store.views,
    bodies,
    schemas: store.schemas,
    scrubber,
    repairs,
    forks,
    disk,
    transport,
    clock: systemClock,
    logger,
    raiseBootEpoch: (epoch) => raiseBootEpoch(settings.dataDir, epoch),
    maxBodyBytes: settings.maxBodyBytes,
    onClockSetBack: (lastMs) => moveToNewOrigin(clockSetBack(lastMs)),
    onCommitted: (segments) => {
      noteArrivals(segments);
      noteDates(segments);
      queues?.driver.committed(segments);
    },
    onStep: () => queues?.driver.review(),
  });
  queues = openQueues({ settings, node, store, bootEpoch, access, logger });
  opened.defer(() => node.stop());
  opened.defer(() => queues?.driver.stop());
  queues?.eraser.start();
  opened.defer(() => queues?.eraser.stop());
  scrubber.start();
  opened.defer(() => scrubber.stop());
  opened.defer(() => repairs.stop());
  forks.start();
  opened.defer(() => forks.stop());
  registry.onChange((seeds) => node.useSeeds(seeds));
  const eraser = new Eraser({
    erasures: store.erasures,
    store: store.log,
    wipe: store.wipe,
    hash: fastTreeHash,
    clock: systemClock,
    logger,
    onDamage: (damage) => scrubber.suspect(damage),
  });
  eraser.start();
  opened.defer(() => eraser.stop());
  const closer = new LogCloser({
    replica: node.replica,
    closedLogs: store.log.closedLogs,
    append: (records) => node.append(records),
    logger,
  });
  closer.start();
  opened.defer(() => closer.stop());
  const retention = new Retention({
    rules: new RetentionRules(settings.retention),
    store: store.log,
    work: queues?.checkedWork,
    hash: fastTreeHash,
    clock: systemClock,
    logger,
    onDamage: (damage) => scrubber.suspect(damage),
  });
  retention.start();
  opened.defer(() => retention.stop());
  const archiver =
    archive &&
    new Archiver({
      archive,
      store: store.log,
      usedBytes: store.usedBytes,
      ownOrigin: signer.origin,
      options: config.archive,
      work: queues?.work ?? noWork,
      hash: fastTreeHash,
      clock: systemClock,
      logger,
      onDamage: (damage) => scrubber.suspect(damage),
      onErased: () => archived?.clear(),
    });
  archiver?.start();
  observeUsedBytes(metrics, store.usedBytes);
  if (archiver !== undefined && archived !== undefined) observeArchive(metrics, archiver, archived);
  opened.defer(async () => {
    // Calls that wait for the archive would delay the stop.
    await archive?.close();
    await archiver?.stop();
  });
  observeNode(metrics, node, scrubber.counts, forks.counts, transport.counts, socket.counts);
  observeClockDifferences(metrics, node.replica, systemClock);
  observeRetention(metrics, retention);
  if (queues !== undefined) observeQueues(metrics, queues.driver, queues.backlogs);
  const verifier = new IdentityVerifier(identityKeys, 'node', systemClock);
  exposeIdentityRefusals(metrics, verifier);
  const http = await startNodeHttp(
    {
      service: node,
      queues: queues?.service,
      verifier,
      access,
      tls,
      headVerifier: nodeHeadVerifier,
      treeHash: fastTreeHash,
      metrics,
      logger,
      clock: systemClock,
      maxBodyBytes: settings.maxBodyBytes,
      tracing,
    },
    {
      name: `${settings.name} HTTP`,
      host,
      port: settings.httpPort,
      portFlag: 'node.httpPort or GRAPEVINE_NODE__HTTP_PORT',
      drainMs,
      idleGraceMs,
    },
  );
  opened.defer(() => http.stop());
  opened.defer(() => queues?.driver.handOver());
  const running = opened.move();
  return {
    parts: [{ name: settings.name, stop: () => running.disposeAsync() }],
    ports: { http: http.port, udp: socket.address.port },
    reload: async () => {
      await Promise.all([keys.reload(), tls?.reload()]);
    },
    ended,
  };
}

/**
 * Without seals, anyone can claim that an address belongs to a member. A request would send it a header with this
 * node's identity.
 */
const rejectCalls: PeerFetch = async () => {
  throw new Error('nodes do not call each other in insecure mode');
};

/** Streams a peer's segments from its HTTP API. */
function segmentsOfPeers(access: PeerAccess): SegmentSource {
  return (peer, request, signal) => {
    const address = { name: peer.name, http: httpUrl(peer) };
    return new PeerClient(address, access, signal).segments(request);
  };
}

async function protection(
  insecure: boolean,
  sealing: SealingOptions,
): Promise<{ sealer: DatagramSealer; opener: DatagramOpener }> {
  const { origin } = sealing;
  return insecure ? { sealer: new PlainSealer(origin), opener: new PlainOpener(origin) } : sealWithKeys(sealing);
}

function largestDatagram({ host, gossip }: NodeConfig): number {
  return gossip.maxDatagramBytes ?? usualDatagramBytes(host);
}

function replicaOptions(
  settings: NodeConfig,
  host: string,
  { origin, bootEpoch, registry }: { origin: string; bootEpoch: number; registry: PeerRegistry },
): ReplicaOptions {
  const { intervalMs, fanout, suspectAfterMs, deadAfterMs, forgetAfterMs, catchUpBytes } = settings.gossip;
  return {
    self: {
      name: settings.name,
      origin,
      bootEpoch,
      incarnation: 0,
      heartbeat: 0,
      state: 'alive',
      versions: spokenVersions,
      udp: { host, port: settings.udpPort },
      http: { host, port: settings.httpPort },
      tls: settings.tls !== undefined,
      catchingUp: false,
    },
    seeds: registry.peers(),
    expectsPeers: settings.registry.kind !== 'static',
    intervalMs,
    fanout,
    maxDatagramBytes: largestDatagram(settings),
    seedsOnly: settings.gossip.insecure,
    suspectAfterMs,
    deadAfterMs,
    forgetAfterMs,
    queueBytes: settings.queueBytes,
    catchUpBytes,
    smallestRetentionMs: new RetentionRules(settings.retention).smallestAgeMs,
  };
}
