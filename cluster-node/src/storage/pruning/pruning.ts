import type { PruningReport } from '@grapevine/shared/contracts/cluster/node-space.ts';
import type { Holdings, PruningState } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { listForks } from '../../integrity/forks/fork-log.ts';
import type { Replica } from '../../replication/core/replica.ts';
import type { Gap } from '../../replication/wire/segment.ts';
import { isPruning, setPruning } from '../notes/erased-blocks.ts';
import { advanceKeptSince, hasEverPruned, keptSinceMs } from '../notes/kept-since.ts';
import { hasMissed } from '../notes/missed-entries.ts';
import type { CommonHistory } from '../retention/common-history.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { holdingsFrom } from './holdings.ts';
import { type LeftoverParts, Leftovers } from './leftovers.ts';
import { type OvertakenParts, pruneOvertakenEnd } from './overtaken-log.ts';
import { Pruner, type PrunerParts } from './pruner.ts';
import { Reconciliation } from './reconciliation.ts';
import { RollCall, type RollCallParts } from './roll-call.ts';
import { Roster } from './roster.ts';

export interface PruningParts
  extends LeftoverParts,
    Pick<RollCallParts, 'peerNamed' | 'views'>,
    Pick<PrunerParts, 'onDamage'> {
  /** Undefined if this node does not prune. It still accepts the gaps of others. */
  readonly afterSeconds: number | undefined;
  readonly forgetAfterMs: number;
  readonly replica: Pick<Replica, 'members' | 'membership' | 'overtaken' | 'mayWrite'>;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  /** Makes the node stop writing to its log, and take a new origin. */
  readonly retire: (reason: string) => void;
}

/** A member because of which this node prunes less than it could. */
type Obstacle = PruningReport['heldUpBy'][number];

/** Limits of the time between two roll calls, in milliseconds. Each costs one request to every member. */
const rollCallMs = { min: 500, max: 60_000 };

/**
 * Decides when a node may prune, and brings it back in line after others have pruned what it lacked. It has no timers:
 * its user calls `prune` and `reconcile` again and again.
 */
export class Pruning implements CommonHistory {
  /** Time between two calls of `prune` that find nothing to do, in milliseconds. */
  readonly everyMs: number;
  readonly #parts: PruningParts & OvertakenParts & { readonly roster: Roster };
  readonly #afterMs: number;
  readonly #pruner: Pruner;
  readonly #rollCall: RollCall;
  #nextRollCallMs = Number.NEGATIVE_INFINITY;
  #obstacles: readonly Obstacle[] = [];
  /** What this node has in common with each member. Undefined while nothing may be pruned. */
  #common: readonly Vector[] | undefined;
  #keptSinceMs = 0;
  #reconciliation: Reconciliation | undefined;

  constructor(parts: PruningParts) {
    const { afterSeconds, replica, rules } = parts;
    const listed = (): string[] =>
      replica
        .members()
        .slice(1)
        .map(({ name }) => name);
    this.#parts = {
      ...parts,
      roster: new Roster({ ...parts, listed }),
      leftovers: new Leftovers(parts),
      rulesDigest: `${toHex(rules.digest())}/${afterSeconds ?? 'never'}`,
    };
    this.#afterMs = (afterSeconds ?? Number.POSITIVE_INFINITY) * 1_000;
    this.everyMs = Math.max(rollCallMs.min, Math.min(rollCallMs.max, this.#afterMs / 10));
    this.#pruner = new Pruner({ ...parts, afterMs: this.#afterMs, common: this });
    this.#rollCall = new RollCall(this.#parts);
  }

  includes({ origin, seq }: { readonly origin: string; readonly seq: number }): boolean {
    // If the clock has jumped forward, entries would be due that are newer than `keptSinceMs`, although this node has
    // told other members that it keeps those.
    if (this.#parts.clock.wallMs() - this.#afterMs > this.#keptSinceMs) return false;
    return this.#common?.every((vector) => seq < (vector.get(origin) ?? 0)) === true;
  }

  /** Whether this node may hold messages that the other members have erased long ago. */
  mayHaveLeftovers(reader: KeyValueReader): boolean {
    const { replica, roster, clock } = this.#parts;
    const dueMs = Math.max(keptSinceMs(reader), clock.wallMs() - this.#afterMs);
    return (replica.overtaken.size > 0 || hasMissed(reader, dueMs)) && !roster.isEmpty;
  }

  /** Returns what other members need to know about this node's pruning. */
  state(): PruningState {
    const { store, views, rulesDigest } = this.#parts;
    return {
      token: encodeToken(views.vector()),
      rules: rulesDigest,
      isReconciled: this.#isReconciled(),
      keptSinceMs: keptSinceMs(store.flushed),
    };
  }

  /** Tells another member which entries of a log this node has not erased, from `from` on. Throws `DataDamage`. */
  holdings(origin: string, from: number): Holdings {
    return holdingsFrom(this.#parts.store.flushed, origin, from);
  }

  /** Returns the state of pruning for operators; undefined if this node does not prune. */
  report(): PruningReport | undefined {
    const { afterSeconds } = this.#parts;
    const { prunedEntries } = this.#pruner;
    return afterSeconds === undefined ? undefined : { afterSeconds, prunedEntries, heldUpBy: [...this.#obstacles] };
  }

  /** Runs one transaction. Returns whether more is left to do immediately. */
  async prune(): Promise<boolean> {
    const { afterSeconds, store, clock } = this.#parts;
    if (afterSeconds === undefined) {
      if (isPruning(store.flushed)) await store.maintain((batch) => setPruning(batch, false));
      return false;
    }
    if (clock.monotonicMs() >= this.#nextRollCallMs) {
      await this.#askMembers();
      this.#nextRollCallMs = clock.monotonicMs() + this.everyMs / 2;
    }
    this.#keptSinceMs = await advanceKeptSince(store, clock.wallMs(), this.#afterMs);
    return this.#pruner.slice(this.#common !== undefined);
  }

  /** Lets overtaken logs continue, and removes what the entries that this node has missed would have removed. */
  async reconcile(stop: AbortSignal): Promise<void> {
    const { replica } = this.#parts;
    const failures: unknown[] = [];
    for (const gap of [...replica.overtaken.values()]) {
      // One log that is stuck must not hold up the others.
      await this.#overcome(gap, stop).catch((error: unknown) => failures.push(error));
    }
    if (failures.length > 0) throw failures[0];
    if (this.#isReconciled()) return;
    this.#reconciliation ??= new Reconciliation(this.#parts);
    if (await this.#reconciliation.continue(stop)) this.#reconciliation = undefined;
  }

  async #overcome(gap: Gap, stop: AbortSignal): Promise<void> {
    const { replica, retire } = this.#parts;
    const isWriting = gap.origin === replica.membership.self.origin && replica.mayWrite;
    if (isWriting) retire('other nodes have pruned later entries of its log');
    else await pruneOvertakenEnd(this.#parts, gap, stop);
  }

  async #askMembers(): Promise<void> {
    const { store, views, replica } = this.#parts;
    const own = views.expand(views.vector());
    const members = await this.#rollCall.take();
    const forks = listForks(store.flushed).filter(({ endedMs }) => endedMs === null);
    const blocking = members.flatMap((member): Obstacle | [] => {
      const { name: node, response, isReconciled, common } = member;
      if (response !== 'same-rules') return { node, reason: response };
      if (forks.some(({ peer }) => peer === node)) return { node, reason: 'forked' };
      return isReconciled && common !== undefined ? [] : { node, reason: 'behind' };
    });
    const hasToCompare = members.length > 0 && !this.#isReconciled();
    if (hasToCompare || !replica.mayWrite) blocking.push({ node: replica.membership.self.name, reason: 'behind' });
    this.#common = blocking.length > 0 ? undefined : [own, ...members.flatMap(({ common }) => common ?? [])];
    const lagging = members.filter(({ isBehind }) => isBehind);
    this.#obstacles = blocking.length > 0 ? blocking : lagging.map(({ name }) => ({ node: name, reason: 'behind' }));
  }

  /**
   * Whether this node has no need to compare its messages with those of other members. Without pruning, it never has:
   * erasures and ends of keys then stay for ever, so an entry that it has missed cannot be one of them.
   */
  #isReconciled(): boolean {
    const { store, afterSeconds } = this.#parts;
    const prunes = afterSeconds !== undefined || hasEverPruned(store.flushed);
    return !prunes || !hasMissed(store.flushed, Number.POSITIVE_INFINITY);
  }
}
