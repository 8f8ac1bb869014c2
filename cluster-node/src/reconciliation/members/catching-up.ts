import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { openForks } from '../../integrity/forks/fork-log.ts';
import { isMajority } from '../../replication/core/members/majority.ts';
import type { Replica } from '../../replication/core/replica.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { Views } from '../../views/views.ts';
import type { FirstResponses } from './first-responses.ts';

export interface CatchingUpParts {
  readonly settings: { readonly voters: readonly string[] };
  readonly store: Pick<LogStore, 'flushed'>;
  readonly views: Pick<Views, 'vector' | 'expand'>;
  readonly replica: Pick<Replica, 'membership' | 'undeliveredBy'>;
}

/**
 * Tracks whether this node has copied the entries that a majority had when this node started. From then on, this node
 * stays eligible even if a member has more entries, for example a member that returns with a backlog.
 */
export class CatchingUp {
  readonly #parts: CatchingUpParts;
  readonly #first: FirstResponses;
  #hasCaughtUp = false;
  #ahead: readonly string[] = [];
  /**
   * Whether gossip shows that this node is missing entries. Only the first such period counts, because under load a
   * node is always missing the newest entries for a moment.
   */
  #lagByGossip: 'none yet' | 'lasting' | 'over' = 'none yet';

  constructor(parts: CatchingUpParts, first: FirstResponses) {
    this.#parts = parts;
    this.#first = first;
  }

  /** The reachable members whose entries this node had yet to copy at the last `review`. */
  get ahead(): readonly string[] {
    return this.#hasCaughtUp ? [] : this.#ahead;
  }

  /** `members` are the names of all other members. */
  review(members: readonly string[]): void {
    if (this.#hasCaughtUp) return;
    if (this.#first.hasAny) this.#reviewByResponses(members);
    else this.#reviewByGossip();
  }

  #reviewByResponses(members: readonly string[]): void {
    const { replica, settings } = this.#parts;
    this.#first.noteCopied(() => this.#ownVector());
    const owed = this.#first.ahead;
    this.#ahead = replica.membership.reachable().flatMap(({ name }) => (owed.includes(name) ? name : []));
    // A sole voter is its own majority. If it has lost its disk, any member may have the only copy of a decision.
    this.#hasCaughtUp =
      settings.voters.length > 1
        ? this.#isLevelWithMostOf(settings.voters)
        : this.#ahead.length === 0 && this.#isLevelWithMostOf([replica.membership.self.name, ...members]);
  }

  #isLevelWithMostOf(names: readonly string[]): boolean {
    const { self } = this.#parts.replica.membership;
    const level = names.filter((name) => name === self.name || this.#first.hasCopied(name));
    return isMajority(level.length, names.length);
  }

  /**
   * Judges by gossip until a member has responded to a status poll. Requests can fail while gossip works: behind a
   * firewall, with a wrong clock, or to a member that starts slowly.
   */
  #reviewByGossip(): void {
    this.#ahead = [];
    if (this.#lagByGossip === 'over') return;
    const { replica } = this.#parts;
    const reachable = replica.membership.reachable();
    const ahead = reachable.filter(({ origin }) => !covers(this.#ownVector(), replica.undeliveredBy(origin)));
    if (ahead.length > 0) this.#lagByGossip = 'lasting';
    else if (this.#lagByGossip === 'lasting' && reachable.length > 0) this.#lagByGossip = 'over';
    this.#ahead = ahead.map(({ name }) => name);
  }

  /** A forked log is treated as complete, because this node cannot copy the other branch. */
  #ownVector(): Vector {
    const { views, store } = this.#parts;
    const forked = openForks(store.flushed);
    const complete = forked.map(({ origin }) => [origin, Number.POSITIVE_INFINITY] as const);
    return new Map([...views.expand(views.vector()), ...complete]);
  }
}
