import type { Holdings, PruningState } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { covers, decodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Views } from '../views/views.ts';
import type { Roster } from './roster.ts';

/** Another member, as pruning uses it. Its methods reject with a `GrapevineError` if it cannot be reached. */
export interface PruningPeer {
  /** Undefined if the member is of a release before 0.4.0. */
  pruningState(): Promise<PruningState | undefined>;
  holdings(origin: string, from: number): Promise<Holdings>;
}

export interface RollCallParts {
  readonly roster: Pick<Roster, 'names'>;
  /** Undefined if the member is not reachable. */
  readonly peerNamed: (name: string) => PruningPeer | undefined;
  readonly views: Pick<Views, 'vector' | 'expand'>;
  /** This node's `PruningState.rules`. */
  readonly rulesDigest: string;
}

/** What a roll call has learnt about another member. */
export interface Standing {
  readonly name: string;
  readonly response: 'same-rules' | 'other-rules' | 'earlier-release' | 'unreachable';
  readonly isReconciled: boolean;
  /** As in `PruningState`. Infinite if the member does not respond. */
  readonly keptSinceMs: number;
  /**
   * Entries that both the member and this node have; undefined until an `Exchange` is complete. This node also has
   * everything else that the member had when it first reported these entries.
   */
  readonly common: Vector | undefined;
  /** Whether the member lacks entries that this node had at an earlier roll call. */
  readonly isBehind: boolean;
}

/**
 * Finds out what this node and a member have in common. Under load, their vectors are never equal, so it takes three
 * steps:
 *
 * 1. This node notes its own vector as `ours`.
 * 2. Once the member reports a vector that covers `ours`, that report becomes `theirs`.
 * 3. Once this node covers `theirs`, `ours` becomes `common`, and the exchange begins again.
 */
interface Exchange {
  ours: Vector;
  theirs: Vector | undefined;
  common: Vector | undefined;
}

/** Members that are asked at the same time. Each needs a connection. */
const maxCalls = 16;

/** Asks all members again and again what they have. */
export class RollCall {
  readonly #parts: RollCallParts;
  #exchanges = new Map<string, Exchange>();

  constructor(parts: RollCallParts) {
    this.#parts = parts;
  }

  async take(): Promise<Standing[]> {
    const names = await this.#parts.roster.names();
    this.#exchanges = new Map([...this.#exchanges].filter(([name]) => names.includes(name)));
    const standings: Standing[] = [];
    for (let i = 0; i < names.length; i += maxCalls) {
      standings.push(...(await Promise.all(names.slice(i, i + maxCalls).map((name) => this.#ask(name)))));
    }
    return standings;
  }

  async #ask(name: string): Promise<Standing> {
    const { peerNamed, views, rulesDigest } = this.#parts;
    const exchange = this.#exchanges.getOrInsert(name, { ours: this.#own(), theirs: undefined, common: undefined });
    const unknown = {
      name,
      isReconciled: false,
      keptSinceMs: Number.POSITIVE_INFINITY,
      common: undefined,
      isBehind: false,
    };
    const peer = peerNamed(name);
    if (peer === undefined) return { ...unknown, response: 'unreachable' };
    try {
      const state = await peer.pruningState();
      if (state === undefined) return { ...unknown, response: 'earlier-release', keptSinceMs: 0 };
      const reported = views.expand(decodeToken(state.token));
      const isBehind = !covers(reported, exchange.ours);
      advance(exchange, this.#own(), reported, (vector) => views.expand(vector));
      const response = state.rules === rulesDigest ? 'same-rules' : 'other-rules';
      const { isReconciled, keptSinceMs } = state;
      return { name, response, isReconciled, keptSinceMs, common: exchange.common, isBehind };
    } catch (error) {
      if (error instanceof GrapevineError) return { ...unknown, response: 'unreachable' };
      throw error;
    }
  }

  #own(): Vector {
    const { views } = this.#parts;
    return views.expand(views.vector());
  }
}

function advance(exchange: Exchange, own: Vector, reported: Vector, expand: (vector: Vector) => Vector): void {
  // `theirs` may stand for closed logs that this node did not know when it was reported.
  exchange.theirs &&= expand(exchange.theirs);
  // Logs become shorter when a backup is restored, or a fork is resolved.
  if (exchange.common !== undefined && !covers(reported, exchange.common)) exchange.common = undefined;
  if (exchange.theirs !== undefined && !covers(reported, exchange.theirs)) exchange.theirs = undefined;
  if (!covers(own, exchange.ours)) Object.assign(exchange, { ours: own, theirs: undefined, common: undefined });
  if (covers(reported, exchange.ours)) exchange.theirs ??= reported;
  if (exchange.theirs !== undefined && covers(own, exchange.theirs)) {
    Object.assign(exchange, { common: exchange.ours, ours: own, theirs: undefined });
  }
}
