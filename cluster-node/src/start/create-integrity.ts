import { requireMember } from '../api/cluster/require-member.ts';
import { TransferLimit } from '../background/transfer-limit.ts';
import { RememberedHeads } from '../integrity/damage/remembered-heads.ts';
import { Repairer } from '../integrity/damage/repairer.ts';
import { Repairs } from '../integrity/damage/repairs.ts';
import { Scrubber } from '../integrity/damage/scrubber.ts';
import { type AdoptParts, AdoptRun } from '../integrity/forks/adopt-run.ts';
import { ForkWatch } from '../integrity/forks/fork-watch.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { ClusterNode, Integrity } from '../node/cluster-node.ts';
import { type PeerAccess, PeerClient } from '../reconciliation/peers/peer-client.ts';
import { peerSegments } from '../reconciliation/peers/peer-segments.ts';
import type { ParityCheck } from '../store/parity/parity-database.ts';
import type { Startup } from './startup.ts';

/**
 * Time without a response after which the comparison of all logs with those of one peer ends, in milliseconds. It is
 * retried later.
 */
const comparisonMs = 30_000;

/** Creates what finds and repairs damage and forks in `node`. Starts nothing. `stopping` ends its requests. */
export function createIntegrity(
  { config, folder, clock, random, logger, progress }: Startup,
  node: ClusterNode,
  access: PeerAccess,
  stopping: AbortSignal,
  parity: ParityCheck,
): Integrity {
  const { scrub } = config.node;
  const common = { store: node.log, checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier }, clock, logger };
  const source = peerSegments({
    peers: () => node.members().filter(({ name }) => name !== node.name),
    access,
    random,
    clock,
    stopping,
  });
  const repairer = new Repairer({ ...common, parity, source });
  const heads = new RememberedHeads(nodeHeadVerifier);
  node.driver.events.on('committed', (segments) => {
    for (const { segment } of segments) heads.add(segment.head);
  });
  const scrubber = new Scrubber({
    ...common,
    checks: { hash: nodeTreeHash, verifier: heads },
    parity,
    repairer,
    options: scrub,
    commits: () => node.replica.counts.commits,
  });
  const forks = new ForkWatch({
    ...common,
    node,
    historyOf: (peer) => new PeerClient(peer, access, stopping, new TransferLimit(clock, comparisonMs)),
    intervalMs: scrub.compareMs,
    random,
    onFork: ({ origin, seq, endedMs }) => {
      if (origin === node.origin && endedMs === null) node.driver.retire(`its log forked at entry ${seq}`);
    },
  });
  const adoption: AdoptParts = {
    ...common,
    bodies: node.bodies,
    source,
    compareWith: async (peer) => forks.compareWith(requireMember(node, peer)),
    overcome: (origin, seq) => forks.overcome(origin, seq),
    holder: {
      hold: (origin) => {
        scrubber.logReplaced(origin);
        node.driver.holdLog(origin);
      },
      release: (origin, adopted) => {
        scrubber.logReplaced(origin);
        node.driver.resumeLog(origin, adopted);
      },
    },
    folder,
    ownOrigin: node.origin,
    // These records keep bans and erasures in force, so a full disk takes them like a revocation.
    write: (record) => node.driver.publisher.writeRecord(record, { acks: 1, timeoutMs: 0 }, 'revocation'),
  };
  const repairs = new Repairs({
    ...common,
    node: node.name,
    progress,
    parity,
    repairer,
    forks: () => forks.list(),
    adopt: (request, stop) => new AdoptRun(adoption, request, stop),
  });
  return { scrubber, repairs, forks, copies: source, progress };
}
