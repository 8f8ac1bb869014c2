import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { openForks } from '../../../integrity/forks/fork-log.ts';
import type { Replica } from '../../../replication/core/replica.ts';
import type { LogStore } from '../../store/log-store.ts';
import type { Views } from '../../views/views.ts';
import type { FirstResponses } from './first-responses.ts';

export interface CatchingUpParts {
  readonly store: Pick<LogStore, 'flushed'>;
  readonly views: Pick<Views, 'vector' | 'expand'>;
  readonly replica: Pick<Replica, 'membership' | 'lackingOf'>;
}

/** Follows whether this node has copied what the other members had when it started. */
export class CatchingUp {
  readonly #parts: CatchingUpParts;
  readonly #first: FirstResponses;
  /**
   * Whether gossip shows that this node lacks entries. Only the first such period counts, because under load a node
   * keeps lacking the newest entries for a moment.
   */
  #lagByGossip: 'none yet' | 'lasting' | 'over' = 'none yet';

  constructor(parts: CatchingUpParts, first: FirstResponses) {
    this.#parts = parts;
    this.#first = first;
  }

  /** The reachable members that had entries at their first response which this node still lacks. */
  get ahead(): string[] {
    if (!this.#first.hasAny) return this.#aheadByGossip();
    const ahead = this.#first.aheadOf(() => this.#ownVector());
    return ahead.length === 0
      ? []
      : this.#parts.replica.membership
          .reachable()
          .map(({ name }) => name)
          .filter((name) => ahead.includes(name));
  }

  /**
   * Replaces `ahead` until a member has responded. Requests can fail while gossip works: behind a firewall, with a
   * wrong clock, or to a member that starts slowly.
   */
  #aheadByGossip(): string[] {
    if (this.#lagByGossip === 'over') return [];
    const { replica } = this.#parts;
    const reachable = replica.membership.reachable();
    const ahead = reachable.filter(({ origin }) => !covers(this.#ownVector(), replica.lackingOf(origin)));
    if (ahead.length > 0) this.#lagByGossip = 'lasting';
    else if (this.#lagByGossip === 'lasting' && reachable.length > 0) this.#lagByGossip = 'over';
    return ahead.map(({ name }) => name);
  }

  /** A forked log counts as complete, because this node cannot copy the other branch. */
  #ownVector(): Vector {
    const { views, store } = this.#parts;
    const forked = openForks(store.flushed);
    const complete = forked.map(({ origin }) => [origin, Number.POSITIVE_INFINITY] as const);
    return new Map([...views.expand(views.vector()), ...complete]);
  }
}
