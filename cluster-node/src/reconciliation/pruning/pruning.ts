import type { PruningReport } from '@grapevine/shared/contracts/cluster/node-space.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { openForks } from '../../integrity/forks/fork-log.ts';
import type { Replica } from '../../replication/core/replica.ts';
import type { CommonHistory } from '../../retention/grace-period.ts';
import { advanceKeptSince } from '../../store/erasure-notes/kept-since.ts';
import { contains } from '../../store/quarantine.ts';
import type { Views } from '../../views/views.ts';
import type { Comparison } from '../comparison/comparison.ts';
import type { Members } from '../members/members.ts';
import { differs } from '../members/shared-settings.ts';
import type { StatusPoll } from '../members/status-poll.ts';
import { Pruner, type PrunerParts } from './pruner.ts';

export interface PruningParts extends Pick<PrunerParts, 'store' | 'checks' | 'onCorruption' | 'isArchiveOff'> {
  /** Undefined if this node does not prune. It still accepts the pruned ranges of other nodes. */
  readonly pruneAfterSeconds: number | undefined;
  readonly members: Pick<Members, 'clock' | 'newStatusPoll' | 'isAlone' | 'responds'>;
  readonly comparison: Pick<Comparison, 'isReconciled' | 'unconfirmedIn'>;
  readonly views: Pick<Views, 'vector' | 'expand'>;
  readonly replica: Pick<Replica, 'membership' | 'mayWrite'>;
}

/** A member that keeps this node from pruning as much as it could. */
type Obstacle = PruningReport['heldUpBy'][number];

/** Limits of the time between two status polls, in milliseconds. Each costs one request to every member. */
const statusPollMs = { min: 500, max: 60_000 };

/**
 * Decides when a node may prune, which cannot be undone. Every member must respond, have the same settings, and have
 * received the entries. This node must be sure that it has not erased the entries by mistake. The class has no timers:
 * a background task calls `prune` repeatedly.
 */
export class Pruning implements CommonHistory {
  /** Time between two calls of `prune` that find nothing to do, in milliseconds. */
  readonly everyMs: number;
  readonly #parts: PruningParts;
  readonly #afterMs: number;
  readonly #pruner: Pruner;
  readonly #statusPoll: StatusPoll;
  #nextStatusPollMs = Number.NEGATIVE_INFINITY;
  #obstacles: readonly Obstacle[] = [];
  /** What this node has in common with each member. Undefined while nothing may be pruned. */
  #common: readonly Vector[] | undefined;
  #keptSinceMs = 0;

  constructor(parts: PruningParts) {
    const { pruneAfterSeconds, members } = parts;
    this.#parts = parts;
    this.#afterMs = (pruneAfterSeconds ?? Number.POSITIVE_INFINITY) * 1_000;
    this.everyMs = Math.max(statusPollMs.min, Math.min(statusPollMs.max, this.#afterMs / 10));
    this.#pruner = new Pruner({ ...parts, clock: members.clock, afterMs: this.#afterMs, common: this });
    this.#statusPoll = members.newStatusPoll();
  }

  includes({ origin, seq }: { readonly origin: string; readonly seq: number }): boolean {
    const { members, comparison } = this.#parts;
    // If the clock has jumped forward, entries would be due that are newer than `keptSinceMs`, although this node has
    // told other members that it keeps such entries.
    if (members.clock.wallMs() - this.#afterMs > this.#keptSinceMs) return false;
    if (this.#common?.every((vector) => seq < (vector.get(origin) ?? 0)) !== true) return false;
    const unconfirmed = comparison.unconfirmedIn(origin);
    return unconfirmed === undefined || !contains(unconfirmed, seq) || members.isAlone;
  }

  /** Returns the state of pruning for operators; undefined if this node does not prune. */
  report(): PruningReport | undefined {
    const { pruneAfterSeconds: afterSeconds, members } = this.#parts;
    if (afterSeconds === undefined) return undefined;
    // The obstacles can be a minute old, and a member may have started since.
    const heldUpBy = this.#obstacles.filter(({ node, reason }) => reason !== 'unreachable' || !members.responds(node));
    return { afterSeconds, prunedEntries: this.#pruner.prunedEntries, heldUpBy };
  }

  /** Runs one transaction. Returns whether more is left to do immediately. */
  async prune(): Promise<boolean> {
    const { pruneAfterSeconds, store, members } = this.#parts;
    const { clock } = members;
    if (pruneAfterSeconds === undefined) return this.#pruner.turnOff();
    if (clock.monotonicMs() >= this.#nextStatusPollMs) {
      await this.#askMembers();
      this.#nextStatusPollMs = clock.monotonicMs() + this.everyMs / 2;
    }
    // The pruner records the time from which erased entries wait for pruning. A clock that is behind would shorten that
    // wait.
    if (!clock.isInStep) return false;
    const mayPrune = this.#common !== undefined;
    if (mayPrune) this.#keptSinceMs = await advanceKeptSince(store, clock.wallMs(), this.#afterMs);
    return this.#pruner.slice(mayPrune);
  }

  async #askMembers(): Promise<void> {
    const { store, views, replica, comparison } = this.#parts;
    const own = views.expand(views.vector());
    const members = await this.#statusPoll.take();
    const forks = openForks(store.flushed);
    const blocking = members.flatMap((member): Obstacle | [] => {
      const { name: node, response, common } = member;
      if (response !== 'same-rules') return { node, reason: response };
      if (differs(member)) return { node, reason: 'other-rules' };
      if (forks.some(({ peer }) => peer === node)) return { node, reason: 'forked' };
      return member.comparison === 'done' && common !== undefined ? [] : { node, reason: 'behind' };
    });
    const hasToCompare = members.length > 0 && !comparison.isReconciled;
    if (hasToCompare || !replica.mayWrite) blocking.push({ node: replica.membership.self.name, reason: 'behind' });
    this.#common = blocking.length > 0 ? undefined : [own, ...members.flatMap(({ common }) => common ?? [])];
    const lagging = members.filter(({ isBehind }) => isBehind);
    this.#obstacles = blocking.length > 0 ? blocking : lagging.map(({ name }) => ({ node: name, reason: 'behind' }));
  }
}
