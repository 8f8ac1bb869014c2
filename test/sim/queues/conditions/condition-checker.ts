import type { LogPosition } from '@grapevine/cluster-node/log/log-position.ts';
import type { Verdict } from '@grapevine/cluster-node/queues/core/plans/conditions.ts';
import { compareRanks, type StoredPlan } from '@grapevine/cluster-node/queues/core/plans/plan.ts';
import { planIn } from '@grapevine/cluster-node/queues/core/plans/plan-bytes.ts';
import { majorityOf } from '@grapevine/cluster-node/replication/core/members/majority.ts';
import type { CompleteEntry } from '@grapevine/cluster-node/views/stored-entry.ts';
import { versionOf } from '@grapevine/shared/contracts/messages/publish-if.ts';
import { plansTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { DraftWrite } from '../entry-writer.ts';
import { BrokenPromise } from '../queue-checker.ts';
import type { QueueNode } from '../queue-node.ts';

export const topic = 'cards';
export const keys = ['a', 'b'];

/**
 * What else happens to the keys: nothing; `newest-per-key` with pruning of ended keys; erasures on request; or
 * publishes without a condition.
 */
export type Profile = 'history' | 'retention' | 'erasure' | 'plain';

/** One call of a client, with all its attempts. */
export interface Call {
  readonly idempotencyKey: string;
  readonly key: string;
  /** The newest message that the client has read; null if the key was absent or ended. */
  readonly expected: CompleteEntry | null;
  readonly endsKey: boolean;
  /** The length of the history that the client has read. */
  readonly eventsRead: number;
  outcome?: 'stored' | 'changed';
  isErased?: boolean;
}

/** Checks the promises of conditional publishes against everything that any node appends. */
export class ConditionChecker {
  readonly counts = { stored: 0, changed: 0, secondCopies: 0, gaps: 0 };
  readonly calls = new Map<string, Call>();
  /** For each key, the calls in the order in which their first message was appended at any node. */
  readonly winners = new Map<string, Call[]>(keys.map((key) => [key, []]));
  readonly #profile: Profile;
  readonly #plans: (StoredPlan & LogPosition)[] = [];
  /** Those of them that no node has erased yet. */
  #kept: (StoredPlan & LogPosition)[] = [];

  constructor(profile: Profile) {
    this.#profile = profile;
  }

  /** The call that has published a message; undefined for a plain publish. */
  callOf({ entry }: CompleteEntry): Call | undefined {
    return this.calls.get(entry.idempotencyKey ?? '');
  }

  /** The write of a former owner can still end after a success, but only before the ceiling of its plan. */
  appending({ drafts }: DraftWrite): void {
    for (const { idempotencyKey = '' } of drafts) {
      const call = this.calls.get(idempotencyKey);
      if (call?.outcome === 'stored') throw broken('C3', call, 'is appended again');
    }
  }

  /** Any appended message can reach subscribers and workers, so it has to be the only successor of what it expected. */
  appended(message: CompleteEntry): void {
    const plan = planIn(message.entry);
    if (plan !== undefined) for (const list of [this.#plans, this.#kept]) list.push({ ...message.entry, ...plan });
    const call = this.callOf(message);
    const chain = this.winners.get(call?.key ?? '');
    if (call === undefined || chain === undefined) return;
    if (call.outcome === 'changed') throw broken('C2', call, 'was stored after its refusal');
    if (call.expected !== null && message.entry.hlc <= call.expected.entry.hlc)
      throw broken('C4', call, 'sorts before the message that it replaces');
    if (chain.includes(call)) {
      this.counts.secondCopies++;
      return;
    }
    if (!this.#mayFollow(call, chain)) throw broken('C1', call, 'has won');
    if (this.#profile === 'history' && call.eventsRead !== chain.length)
      throw broken('C1', call, 'has won with a gap in the history that it read');
    chain.push(call);
  }

  /** A client has got a response. Returns whether its call has ended. */
  responded(call: Call, { kind }: Verdict): boolean {
    const isRefused = kind === 'changed' || kind === 'changed-before';
    if (kind !== 'stored' && kind !== 'repeated' && !isRefused) return false;
    const outcome = isRefused ? 'changed' : 'stored';
    if ((outcome === 'stored') !== this.winners.get(call.key)?.includes(call))
      throw broken('C2', call, `has got the verdict ${kind}`);
    call.outcome = outcome;
    this.counts[outcome]++;
    return true;
  }

  /** A node may lack winners, but those that it shows are in their order. */
  requireOrder(node: QueueNode): void {
    for (const [key, chain] of this.winners) {
      const ranks = this.#shown(node, key).map((call) => chain.indexOf(call));
      if (ranks.some((rank, i) => rank <= (ranks[i - 1] ?? -1)))
        throw new BrokenPromise('C4', `${node.name} shows the winners ${ranks.slice(-8).join(', ')} of ${key}`);
    }
  }

  /** A plan can reach a new owner as a hash, so that owner has to find a later one. All nodes are voters. */
  requireSuccessors(nodes: readonly QueueNode[]): void {
    const isHeld = ({ origin, seq }: LogPosition): boolean =>
      nodes.filter((node) => node.disk.size(origin) > seq || node.hasLostData).length >= majorityOf(nodes.length);
    const erased = this.#kept.filter((plan) => nodes.some(({ disk }) => disk.isErased(plan)));
    for (const plan of erased) {
      if (this.#plans.findLast((later) => compareRanks(later, plan) > 0 && isHeld(later)) === undefined)
        throw new BrokenPromise('C6', `plan ${plan.number} of epoch ${plan.epoch} was erased too early`);
    }
    this.#kept = this.#kept.filter((plan) => !erased.includes(plan));
  }

  /** Call this when the cluster has been quiet for a while. */
  requireEnd(node: QueueNode): void {
    const plans = node.disk.entries().flatMap(({ entry }) => (entry.topic === plansTopic && planIn(entry)) || []);
    if (plans.some(({ messages }) => messages.length > 0))
      throw new BrokenPromise('C6', `${node.name} still has one with messages`);
    for (const [key, all] of this.winners) {
      const chain = all.filter(({ isErased }) => isErased !== true);
      const shown = this.#shown(node, key);
      const isPruned = this.#profile === 'retention' && shown.length === 0 && chain.at(-1)?.endsKey === true;
      const isWhole = this.#profile === 'retention' || shown.length === chain.length;
      if (!isPruned && !(isWhole && shown.at(-1) === chain.at(-1)))
        throw new BrokenPromise('C5', `${node.name} shows ${shown.length} of ${chain.length} winners of ${key}`);
      if (this.#profile === 'history' && hasGap(node.disk.history(topic, key)))
        throw new BrokenPromise('C5', `the versions of ${key} at ${node.name} have a gap`);
    }
  }

  #mayFollow({ expected }: Call, chain: readonly Call[]): boolean {
    const replaced = expected && this.callOf(expected);
    // A plain message can come between two winners. Still, no message is replaced twice.
    if (this.#profile === 'plain') {
      const name = expected?.entry.idempotencyKey;
      return chain.every((winner) => winner.expected?.entry.idempotencyKey !== name);
    }
    const matches = (before: Call | undefined): boolean =>
      expected === null ? before === undefined || before.endsKey : before === replaced;
    let at = chain.length - 1;
    // Erasing the newest message brings back the one before it.
    while (!matches(chain[at]) && chain[at]?.isErased === true) at--;
    return matches(chain[at]);
  }

  #shown({ disk }: QueueNode, key: string): Call[] {
    return disk.history(topic, key).flatMap((message) => this.callOf(message) ?? []);
  }
}

/** Whether a history lacks a version, as it can if several owners wrote it. */
export function hasGap(history: readonly CompleteEntry[]): boolean {
  return history.some(({ entry }, i) => versionOf(entry.headers) !== i + 1);
}

function broken(promise: 'C1' | 'C2' | 'C3' | 'C4', { idempotencyKey, key }: Call, found: string): BrokenPromise {
  return new BrokenPromise(promise, `${idempotencyKey} of ${key} ${found}`);
}
