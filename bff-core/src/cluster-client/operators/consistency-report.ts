import type { Agreement } from '@grapevine/shared/contracts/cluster/agreement.ts';
import { compareHeads, type RootAt } from '@grapevine/shared/contracts/cluster/compare-heads.ts';
import type { Ineligibility } from '@grapevine/shared/contracts/cluster/ineligibility.ts';
import type { DiskUsage, PruningReport } from '@grapevine/shared/contracts/cluster/node-space.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type {
  CatchUp,
  Comparison,
  DamageHistory,
  HeadsResponse,
  Member,
  MemberState,
} from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Estimate } from '@grapevine/shared/progress/progress.ts';
import type { Caller } from '../caller.ts';
import type { ClusterClient } from '../cluster-client.ts';

/**
 * The worst state of all nodes and pairs: `forked` needs an operator, `unreachable` leaves the state unknown, and
 * `behind` is a lag.
 */
export type ConsistencyVerdict = 'equal' | 'behind' | 'forked' | 'unreachable';
export type PairState = Comparison['verdict'] | 'unreachable';

export interface NodeReport {
  readonly name: string;
  /** 32 hexadecimal digits. */
  readonly origin: string;
  /** State according to the cluster's failure detector. */
  readonly state: MemberState;
  /** Start time in milliseconds since 1970. */
  readonly startedMs: number;
  /** The code that the node runs; `null` if it did not respond. */
  readonly version: string | null;
  readonly commit: string | null;
  /** Supported versions of the node protocol. */
  readonly versions: Member['versions'];
  /** Base URL of its HTTP API, and `host:port` of its gossip socket. */
  readonly http: string;
  readonly udp: string;
  /** Whether the node responded for this report. */
  readonly reachable: boolean;
  /** The node's root, in hex; `null` if it did not respond. */
  readonly root: string | null;
  /** Total number of messages; `null` if the node did not respond. */
  readonly messages: number | null;
  /** Progress while the node catches up; `null` if the node is not catching up, or did not respond. */
  readonly catchUp: CatchUp | null;
  /** The steps of long work that are under way; `null` if the node did not respond or does not report them. */
  readonly progress: readonly Estimate[] | null;
  /** Segments in quarantine; `null` if the node did not respond. */
  readonly quarantined: number | null;
  /** Corrupted records of views that were rebuilt since the node started; `null` if it did not respond. */
  readonly mendedViews: number | null;
  /** `null` if the node did not respond or does not report it. */
  readonly damage: DamageHistory | null;
  /** The members that this node considers dead; `null` if it did not respond. */
  readonly deadPeers: readonly string[] | null;
  /** The node's list of voters; `null` if it did not respond or does not report it. */
  readonly voters: readonly string[] | null;
  /** Why the node should not own slots; `null` if it is eligible, did not respond or does not report it. */
  readonly unfitness: Ineligibility | null;
  /** Open forks between the node's logs and the logs of other nodes; `null` if it did not respond. */
  readonly forks: number | null;
  /** The first few objects of the archive that the node has found broken; `null` if it did not respond. */
  readonly brokenObjects: readonly string[] | null;
  /** Why the node rejects publishes or cannot be reached; `null` if neither is the case or the reason is unknown. */
  readonly trouble: string | null;
  /** `null` if the node did not respond or does not report it. */
  readonly disk: DiskUsage | null;
  /** `null` if the node did not respond or does not prune. */
  readonly pruning: PruningReport | null;
  /** `null` if the node did not respond or does not report it. */
  readonly agreement: Agreement | null;
}

export interface PairReport {
  readonly a: string;
  readonly b: string;
  /** State of `a` compared with `b`. */
  readonly state: PairState;
  /** Number of entries that only one of the two nodes has; 0 if equal, forked or unreachable. */
  readonly by: number;
}

export interface ConsistencyReport {
  readonly verdict: ConsistencyVerdict;
  readonly nodes: readonly NodeReport[];
  /** Every pair once, in the order of `nodes`, which are sorted by name. */
  readonly pairs: readonly PairReport[];
  /**
   * Names that two running processes use. Every node is asked, because some nodes may hear only one of the two
   * processes.
   */
  readonly contestedNames: readonly string[];
}

/** The methods of `ClusterClient` that a report needs. */
export type ReportSource = Pick<ClusterClient, 'call' | 'callAt' | 'member' | 'rootAt' | 'within'>;

/** Nodes in one report; the number of pairs grows with the square of this number. */
const maxNodes = limits.acks;
/** Limit for reasons in characters, because they can contain text from other machines. */
const maxReasonLength = 300;
/**
 * Default timeout of each of the report's two steps, in milliseconds: a hung node is reported as unreachable instead of
 * delaying the whole report.
 */
const defaultTimeoutMs = 3_000;

/**
 * Checks whether all members have the same messages: fetches the heads of each member and compares every pair at the
 * smaller of their two sizes. Ignores members that have left. Throws if no node returns the list of members.
 */
export async function consistencyReport(
  cluster: ReportSource,
  caller: Caller,
  timeoutMs = defaultTimeoutMs,
): Promise<ConsistencyReport> {
  const { members } = await cluster.call(caller, 'members', {});
  // The timeout starts only now, because the call for the members may have waited for a hung node.
  const timed = cluster.within(caller, timeoutMs);
  // The responding node comes first in the list. The members are sorted by name, so that the report does not depend on
  // which node responded.
  const all = members.filter(({ state }) => state !== 'left').sort(byName);
  const counted = all.toSorted(aliveLast).slice(0, maxNodes).sort(byName);
  const reasons = new Map<number, string>();
  const [responses, records] = await Promise.all([
    Promise.all(
      counted.map(({ name }, i) =>
        unlessUnreachable(cluster.callAt(timed, name, 'heads', {}), (why) => reasons.set(i, why)),
      ),
    ),
    Promise.all(counted.map(({ name }) => unlessUnreachable(cluster.member(timed, name)))),
  ]);
  const nodes = counted.map((member, i) => nodeReport(member, responses[i], records[i], reasons.get(i)));
  // The comparisons have their own timeout, because a hung node has used up the first timeout.
  const rootAt = cachedRoots(cluster, cluster.within(caller, timeoutMs));
  const pairs: PairReport[] = [];
  for (const [i, a] of counted.entries()) {
    for (const [j, b] of counted.entries()) {
      if (j > i) pairs.push(await comparePair(a.name, responses[i], b.name, responses[j], rootAt));
    }
  }
  const contestedNames = [...new Set(records.flatMap((own) => own?.contestedNames ?? []))];
  return { verdict: verdictOf(nodes, pairs, counted.length === all.length), nodes, pairs, contestedNames };
}

/**
 * Like `consistencyReport`, for regular checks, with a deadline of three times `stepMs` for the whole report. A hung
 * node can use up half of that time in the call for the members, and `stepMs` in the call for its heads. The rest is
 * left for comparing the other nodes.
 */
export function quickReport(
  cluster: ReportSource,
  caller: Caller,
  stepMs: number,
  clock: Pick<Clock, 'monotonicMs'>,
): Promise<ConsistencyReport> {
  return consistencyReport(cluster, { ...caller, deadlineMs: clock.monotonicMs() + 3 * stepMs }, stepMs);
}

/**
 * Returns the worst state of all nodes and pairs: forked, then unreachable, behind and equal. An open fork counts even
 * while the other node cannot be reached. If the report leaves out members, their state is unknown, so they are treated
 * as unreachable.
 */
function verdictOf(nodes: readonly NodeReport[], pairs: readonly PairReport[], hasAll: boolean): ConsistencyVerdict {
  const hasForks = nodes.some(({ forks }) => forks !== null && forks > 0);
  if (hasForks || pairs.some(({ state }) => state === 'forked')) return 'forked';
  if (!hasAll || nodes.some(({ reachable }) => !reachable) || pairs.some(({ state }) => state === 'unreachable')) {
    return 'unreachable';
  }
  return pairs.every(({ state }) => state === 'equal') ? 'equal' : 'behind';
}

const { compare } = new Intl.Collator('en', { numeric: true });
const byName = (a: Member, b: Member): number => compare(a.name, b.name);
const aliveLast = (a: Member, b: Member): number => Number(a.state === 'alive') - Number(b.state === 'alive');

async function unlessUnreachable<Response>(
  call: Promise<Response>,
  report: (reason: string) => void = () => {},
): Promise<Response | undefined> {
  try {
    return await call;
  } catch (error) {
    if (!meansUnreachable(error)) throw error;
    report(innermost(error).slice(0, maxReasonLength));
    return undefined;
  }
}

/**
 * Returns the message of the root cause, such as `certificate has expired`. The outer errors only say that there was no
 * response.
 */
function innermost(error: unknown): string {
  let found = error;
  while (found instanceof Error && found.cause instanceof Error) found = found.cause;
  return found instanceof Error ? found.message : String(found);
}

function nodeReport(
  member: Member,
  response: HeadsResponse | undefined,
  own: Awaited<ReturnType<ReportSource['member']>> | undefined,
  unreachable: string | undefined,
): NodeReport {
  return {
    name: member.name,
    origin: member.origin,
    state: member.state,
    // `bootEpoch` can be in the future if the node's clock was wrong before.
    startedMs: own?.startedMs ?? member.bootEpoch,
    version: own?.version ?? null,
    commit: own?.commit ?? null,
    versions: member.versions,
    http: member.http,
    udp: member.udp,
    reachable: response !== undefined,
    root: response?.root ?? null,
    messages: response === undefined ? null : response.heads.reduce((sum, head) => sum + head.size, 0),
    catchUp: own?.catchUp ?? null,
    progress: own?.progress ?? null,
    quarantined: own?.quarantined ?? null,
    mendedViews: own?.mendedViews ?? null,
    damage: own?.damage ?? null,
    forks: own?.forks ?? null,
    brokenObjects: own?.brokenObjects ?? null,
    trouble: unreachable ?? own?.trouble ?? null,
    disk: own?.disk ?? null,
    pruning: own?.pruning ?? null,
    agreement: own?.agreement ?? null,
    deadPeers: own?.deadPeers ?? null,
    voters: own?.voters ?? null,
    unfitness: own?.unfitness ?? null,
  };
}

/** Fetches each root only once per report, although several pairs need it. */
function cachedRoots(cluster: ReportSource, caller: Caller) {
  const requested = new Map<string, Promise<string | undefined>>();
  return (node: string, origin: string, size: number): Promise<string | undefined> => {
    const key = `${node} ${origin} ${size}`;
    return requested.getOrInsertComputed(key, () => cluster.rootAt(caller, node, origin, size));
  };
}

async function comparePair(
  a: string,
  headsA: HeadsResponse | undefined,
  b: string,
  headsB: HeadsResponse | undefined,
  rootOf: ReturnType<typeof cachedRoots>,
): Promise<PairReport> {
  if (headsA === undefined || headsB === undefined) return { a, b, state: 'unreachable', by: 0 };
  const rootAt: RootAt = (side, origin, size) => rootOf(side === 'a' ? a : b, origin, size);
  try {
    const { verdict, behindBy, aheadBy } = await compareHeads(headsA, headsB, rootAt);
    return { a, b, state: verdict, by: verdict === 'forked' ? 0 : behindBy + aheadBy };
  } catch (error) {
    if (!meansUnreachable(error)) throw error;
    return { a, b, state: 'unreachable', by: 0 };
  }
}

/**
 * Whether the report should list the node as unreachable for this error. A missing permission or a bug fails the whole
 * report instead.
 */
function meansUnreachable(error: unknown): boolean {
  const timedOut = error instanceof DOMException && error.name === 'TimeoutError';
  return timedOut || (error instanceof GrapevineError && error.code !== 'FORBIDDEN');
}
