import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { requireMember } from '../api/cluster/require-member.ts';
import { TransferLimit } from '../background/transfer-limit.ts';
import { RememberedHeads } from '../integrity/corruption/remembered-heads.ts';
import { Repairer } from '../integrity/corruption/repairer.ts';
import { Repairs } from '../integrity/corruption/repairs.ts';
import { Scrubber } from '../integrity/corruption/scrubber.ts';
import { type AdoptParts, AdoptRun } from '../integrity/forks/adopt-run.ts';
import { ForkWatch } from '../integrity/forks/fork-watch.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { Integrity } from '../node/cluster-node.ts';
import type { ReplicaDriver } from '../node/replica-driver.ts';
import type { Roster } from '../reconciliation/members/roster.ts';
import { PeerClient } from '../reconciliation/peers/peer-client.ts';
import { peerSegments } from '../reconciliation/peers/peer-segments.ts';
import { listMembers } from '../replication/membership-report.ts';
import type { NodeNetwork } from './join-network.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/**
 * Time without a response after which the comparison of all logs with the logs of one peer ends, in milliseconds. It is
 * retried later.
 */
const comparisonMs = 30_000;

/** Creates the parts that find and repair corruption and forks. `stopping` ends their requests. */
export function createIntegrity(
  { config, directory, clock, random, logger, progress }: Startup,
  { store, bodies, signer }: NodeData,
  { access }: NodeNetwork,
  { driver, roster }: { readonly driver: ReplicaDriver; readonly roster: Roster },
  stopping: AbortSignal,
): Integrity {
  const { name, scrub } = config.node;
  const { log, parity } = store;
  const { replica } = driver;
  const members = () => listMembers(replica);
  const common = { store: log, checks: { hash: nodeTreeHash, verifier: nodeHeadVerifier }, clock, logger };
  const source = peerSegments({
    peers: () => members().filter((member) => member.name !== name),
    access,
    random,
    clock,
    stopping,
  });
  const repairer = new Repairer({ ...common, parity, source });
  const heads = new RememberedHeads(nodeHeadVerifier);
  driver.events.on('committed', (segments) => {
    for (const { segment } of segments) heads.add(segment.head);
  });
  const scrubber = new Scrubber({
    ...common,
    checks: { hash: nodeTreeHash, verifier: heads },
    parity,
    repairer,
    options: scrub,
    commits: () => replica.counts.commits,
  });
  const forks = new ForkWatch({
    ...common,
    node: {
      name,
      log,
      roster,
      members,
      head: (origin) => replica.flushed.head(origin),
      root: () => ({ root: toHex(replica.flushed.root()) }),
      suspect: (corruption) => scrubber.suspect(corruption),
    },
    historyOf: (peer) => new PeerClient(peer, access, stopping, new TransferLimit(clock, comparisonMs)),
    intervalMs: scrub.compareMs,
    random,
    onFork: ({ origin, seq, endedMs }) => {
      if (origin === signer.origin && endedMs === null) driver.retire(`its log forked at entry ${seq}`);
    },
  });
  driver.events.on('forkSuspected', (peer) => forks.suspect(peer));
  const adoption: AdoptParts = {
    ...common,
    bodies,
    source,
    compareWith: async (peer) => forks.compareWith(requireMember({ members }, peer)),
    overcome: (origin, seq) => forks.overcome(origin, seq),
    holder: {
      hold: (origin) => {
        scrubber.logReplaced(origin);
        driver.holdLog(origin);
      },
      release: (origin, adopted) => {
        scrubber.logReplaced(origin);
        driver.resumeLog(origin, adopted);
      },
    },
    directory,
    ownOrigin: signer.origin,
    // These records keep bans and erasures in force, so a full disk admits them like revocations.
    write: (record) => driver.publisher.writeRecord(record, { acks: 1, timeoutMs: 0 }, 'revocation'),
  };
  const repairs = new Repairs({
    ...common,
    node: name,
    progress,
    parity,
    repairer,
    forks: () => forks.list(),
    adopt: (request, stop) => new AdoptRun(adoption, request, stop),
  });
  return { scrubber, repairs, forks, copies: source, progress };
}
