import type { Now } from '../../../replication/core/ports.ts';
import { Timers } from '../collections/timers.ts';
import type { Claim } from '../records/records.ts';
import type { ConditionalPublish } from './conditions.ts';
import { type RoundPorts, Rounds } from './rounds.ts';

/** The `Rounds` of the slots that this node owns. A slot that has never had a conditional publish has no `Rounds`. */
export class OwnedPlans {
  readonly #ports: RoundPorts;
  readonly #rounds = new Map<number, Rounds>();
  readonly #timers = new Timers<Rounds>();

  constructor(ports: Omit<RoundPorts, 'wakeAt'>) {
    const wakeAt = (rounds: Rounds, atMs: number): void => {
      this.#timers.delete(rounds);
      this.#timers.set(rounds, atMs);
    };
    this.#ports = { ...ports, wakeAt };
  }

  get wakeAtMs(): number {
    return this.#timers.earliestMs;
  }

  serve(claim: Claim, request: ConditionalPublish, now: Now): void {
    this.#rounds.getOrInsertComputed(claim.slot, () => new Rounds(claim, this.#ports, now)).serve(request, now);
  }

  /**
   * Completes what earlier owners of a slot have left open. Call it when this node starts to own the slot, and when a
   * plan arrives: a plan that was never confirmed can arrive at any time.
   */
  takeOver(claim: Claim, now: Now): void {
    if (this.#rounds.has(claim.slot) || this.#ports.plans.of(claim.slot) === undefined) return;
    const rounds = new Rounds(claim, this.#ports, now);
    this.#rounds.set(claim.slot, rounds);
    rounds.wake(now);
  }

  /** This node does not own the slot any more. Returns the tickets of the requests that have no response. */
  stop(slot: number): readonly number[] {
    const rounds = this.#rounds.get(slot);
    if (rounds === undefined) return [];
    this.#rounds.delete(slot);
    this.#timers.delete(rounds);
    return rounds.tickets;
  }

  advance(now: Now): void {
    for (const rounds of this.#timers.take(now.monotonicMs)) rounds.wake(now);
  }
}
