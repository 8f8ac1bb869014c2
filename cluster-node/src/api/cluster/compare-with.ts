import { compareHeads } from '@grapevine/shared/contracts/cluster/compare-heads.ts';
import type { Comparison, Member, OriginComparison, SignedHeadJson } from '@grapevine/shared/contracts/node-api.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { HeadVerifier } from '@grapevine/shared/log/head.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { type Clock, timeoutSignal } from '@grapevine/shared/ports/clock.ts';
import { findForkAt } from '../../integrity/forks/find-fork-at.ts';
import { headFromJson } from '../../integrity/forks/signed-head.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { type PeerAccess, PeerClient } from '../../reconciliation/peers/peer-client.ts';
import { requireLog } from './require-log.ts';

export interface CompareOptions {
  readonly service: ClusterNode;
  readonly treeHash: TreeHash;
  readonly headVerifier: HeadVerifier;
  /** How this node calls the peer. */
  readonly access: PeerAccess;
  readonly clock: Clock;
}

/**
 * Maximum number of forks that one comparison locates. Each takes up to nine requests, and there is usually only one.
 */
const maxLocated = 8;
/** Time limit for a comparison, in milliseconds. A slower peer is treated as unreachable. */
const deadlineMs = 5_000;

/** Compares this node (`a`) with `member` (`b`) by their signed heads. */
export async function compareWith(
  member: Member,
  { service, treeHash, headVerifier, access, clock }: CompareOptions,
): Promise<Comparison> {
  const peer = new PeerClient(member, access, timeoutSignal(clock, deadlineMs));
  const { heads } = await peer.heads();
  const checks = { hash: treeHash, verifier: headVerifier };
  const locate = async (origin: string, head: SignedHeadJson): Promise<Pick<OriginComparison, 'fork'>> => {
    const fork = await findForkAt(member, requireLog(service, treeHash, origin, 1), head, peer.treeOf(origin), checks);
    return fork === undefined ? {} : { fork: { seq: fork.seq, a: toHex(fork.own.id), b: toHex(fork.other.id) } };
  };
  for (const head of heads) requireSigned(head, member, headVerifier);
  const own = { node: service.name, heads: service.heads().heads };
  const other = { node: member.name, heads };
  const comparison = await compareHeads(own, other, async (side, origin, size) =>
    side === 'a' ? requireLog(service, treeHash, origin, size).rootAt(size).toHex() : peer.rootAt(origin, size),
  );
  let located = 0;
  const origins: OriginComparison[] = [];
  for (const origin of comparison.origins) {
    const head = heads.find((one) => one.origin === origin.origin);
    if (origin.state !== 'forked' || head === undefined || located++ >= maxLocated) origins.push(origin);
    else origins.push({ ...origin, ...(await locate(origin.origin, head)) });
  }
  return { ...comparison, origins };
}

/** Throws if a head is not signed by its origin, because such a head proves nothing. */
function requireSigned(head: SignedHeadJson, member: Member, verifier: HeadVerifier): void {
  if (verifier.verify(headFromJson(head))) return;
  throw new GrapevineError(
    'UPSTREAM_FAILED',
    `Node ${member.name} returned a head of origin ${head.origin} without a valid signature of that origin.`,
  );
}
