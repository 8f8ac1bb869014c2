import { z } from 'zod';
import { safeParse } from '../../contracts/input/safe-parse.ts';
import type { AgreementPorts, AgreementSource } from './agreement-source.ts';
import {
  type Disproven,
  type Finding,
  findingAt,
  maxProofAgeMs,
  membersKey,
  type Proven,
  type ShownNode,
} from './finding.ts';
import { flawOfHistory, type Tips, tipsOf } from './one-history.ts';
import { RecentRounds } from './recent-rounds.ts';
import { type Heads, headsSchema, type SignedRound, signedRound } from './signed-round.ts';

/**
 * The most nodes for a proof of agreement. Each round sends one request per node at the same moment, and these requests
 * are charged to the operator's rate limit.
 */
const maxNodes = 32;
/** Heads of all nodes together, about 600 kB a round. With more heads, only roots are compared. */
const maxHeads = 4_096;
/**
 * Milliseconds for which the finding `invalid` or `forked` stays the result, even if later rounds succeed. Otherwise
 * one bad round among many good rounds could go unnoticed.
 */
const holdMs = 10_000;

const reportedSchema = z.array(z.object({ name: z.string(), heads: headsSchema.nullable() })).max(maxNodes);

/** Why statements are read without their heads. */
const rootsOnly = {
  forbidden: 'While messages arrive, a proof needs the scope cluster:audit.',
  tooMany: 'There are too many logs for a proof while messages arrive. Run grapevine audit.',
};

/** The rounds since `sinceMs` have all been proven to belong to one history, which ends in `tips`. */
interface Chain {
  readonly sinceMs: number;
  readonly tips: Tips;
}

/**
 * Proves that replicas agree while they are written. In each round, every node signs its heads for a new nonce.
 * Consistency proofs show that these heads, and the heads of the previous round, belong to one history. If every node
 * has reached the longest heads of an earlier round, all nodes hold what any node had when that round began.
 *
 * The proof takes on trust that the keys belong to the cluster's nodes, and that nodes store what they sign.
 */
export class AgreementProver {
  readonly #source: AgreementSource;
  readonly #ports: AgreementPorts;
  #members = '';
  #rounds = new RecentRounds();
  #chain: Chain | undefined;
  #proven: Proven | undefined;
  #disproven: { readonly finding: Disproven; readonly untilMs: number } | undefined;
  #rootsOnly: keyof typeof rootsOnly | undefined;

  constructor(source: AgreementSource, ports: AgreementPorts) {
    this.#source = source;
    this.#ports = ports;
  }

  /** Runs one round with the nodes that the server shows. Never rejects. Calls must not overlap. */
  async check(nodes: readonly ShownNode[]): Promise<Finding> {
    const members = membersKey(nodes);
    if (members !== this.#members) this.#forget();
    this.#members = members;
    const finding = await this.#round(nodes);
    const nowMs = this.#ports.nowMs();
    if (finding.kind === 'invalid' || finding.kind === 'forked') {
      this.#forget();
      this.#disproven = { finding, untilMs: nowMs + holdMs };
    }
    if (this.#disproven !== undefined && nowMs < this.#disproven.untilMs) return this.#disproven.finding;
    if ((finding.kind === 'unproven' || finding.kind === 'checking') && nodes.every(({ reachable }) => reachable)) {
      // A round that fails does not make the last proof untrue. But that proof must not hide a node that is down.
      const last = this.#proven && findingAt(this.#proven, nowMs);
      return last?.kind === 'proven' ? { ...last, isExact: false } : finding;
    }
    this.#proven = finding.kind === 'proven' ? finding : undefined;
    return findingAt(finding, nowMs);
  }

  #forget(): void {
    this.#rounds = new RecentRounds();
    this.#chain = undefined;
    this.#proven = undefined;
  }

  async #round(nodes: readonly ShownNode[]): Promise<Finding> {
    if (nodes.length > maxNodes) return unproven(`With more than ${maxNodes} nodes, run grapevine audit.`);
    const startedMs = this.#ports.nowMs();
    const round = await signedRound(this.#source, nodes, this.#ports.nonce(), this.#rootsOnly === undefined);
    if (round.kind === 'forbidden') {
      this.#rootsOnly = 'forbidden';
      return this.#round(nodes);
    }
    if (round.kind !== 'signed') return round;
    if ([...round.heads.values()].reduce((sum, { length }) => sum + length, 0) > maxHeads) this.#rootsOnly = 'tooMany';
    const finding = await this.#judge(round, startedMs, nodes.length);
    const isOutweighed = round.missing.length > 0 && ['proven', 'unproven', 'checking'].includes(finding.kind);
    return isOutweighed ? { kind: 'incomplete', missing: round.missing } : finding;
  }

  async #judge(round: SignedRound, startedMs: number, nodeCount: number): Promise<Finding> {
    const isExact = round.gap === undefined && round.roots.size === 1;
    const heads = this.#rootsOnly === 'forbidden' && !isExact ? await this.#reportedHeads() : round.heads;
    const times = { startedMs, endedMs: this.#ports.nowMs() };
    const { lags, coveredMs } = this.#rounds.add(times, heads, isExact || heads.size === nodeCount);
    const flaw = await this.#extendChain(round, startedMs);
    if (flaw !== undefined && flaw.kind !== 'unproven') return flaw;
    // Equal roots need no consistency proof.
    if (isExact) return { kind: 'proven', upToMs: startedMs, isExact };
    if (lags.length > 0) return { kind: 'behind', lags };
    if (round.gap !== undefined) return unproven(round.gap);
    const reason = this.#rootsOnly === undefined ? flaw?.reason : rootsOnly[this.#rootsOnly];
    if (reason !== undefined && heads.size === 0) return unproven(reason);
    if (coveredMs === undefined || startedMs - coveredMs > maxProofAgeMs) return { kind: 'checking' };
    if (reason !== undefined) return { kind: 'unproven', reason, isInStep: true };
    const isChained = this.#chain !== undefined && this.#chain.sinceMs <= coveredMs;
    return isChained ? { kind: 'proven', upToMs: coveredMs, isExact } : { kind: 'checking' };
  }

  /** A round without all statements or proofs ends the chain, and the next round begins a new chain. */
  async #extendChain({ heads, gap, missing }: SignedRound, startedMs: number): ReturnType<typeof flawOfHistory> {
    const isComplete = gap === undefined && missing.length === 0 && this.#rootsOnly === undefined;
    const before = isComplete ? this.#chain : undefined;
    const flaw = await flawOfHistory(this.#source, heads, before?.tips ?? new Map());
    const chain = { sinceMs: before?.sinceMs ?? startedMs, tips: tipsOf(heads) };
    this.#chain = isComplete && flaw === undefined ? chain : undefined;
    return flaw;
  }

  /**
   * Returns the heads that the server reports for each node. They are unsigned, so they can show a lag, but prove
   * nothing.
   */
  async #reportedHeads(): Promise<ReadonlyMap<string, Heads>> {
    const nodes = safeParse(reportedSchema, await this.#source.reportedHeads().catch(() => [])).data ?? [];
    return new Map(nodes.flatMap(({ name, heads }) => (heads === null ? [] : [[name, heads]])));
  }
}

function unproven(reason: string): Finding {
  return { kind: 'unproven', reason, isInStep: false };
}
