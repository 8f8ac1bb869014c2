import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Milliseconds of each turn in which requests may begin. They are enough for some dozen on a healthy node. */
const budgetMs = 10;
/** The same while connections are being accepted. With less, requests would arrive on them faster than they begin. */
const acceptingBudgetMs = 2;
/** Waiting requests that may begin in one turn, so that a turn does not cost more if thousands wait. */
const maxPerTurn = 64;

/**
 * Keeps the turns of the event loop short, by letting requests wait for later ones in the order of their arrival.
 *
 * Node would serve the requests of all connections in one turn, which takes seconds without spare CPU time. Everything
 * that needs several turns would then time out: writes, votes and new connections. The connections limit how many
 * requests can wait, because the server lets only one of each wait.
 */
export class RequestPacer {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #waiting: (() => void)[] = [];
  /** When the budget of this turn ends; undefined until a request begins. */
  #endsMs: number | undefined;
  #isAccepting = false;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Calls `begin` in its turn, which is usually now. */
  admit(begin: () => void): void {
    if (this.#waiting.length === 0 && this.#hasTime()) begin();
    else this.#waiting.push(begin);
  }

  /** Node accepts one connection in each turn. So turns are even shorter while further ones may be queued. */
  connectionAccepted(): void {
    this.#isAccepting = this.#waiting.length > 0;
  }

  #hasTime(): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (this.#endsMs !== undefined) return nowMs < this.#endsMs;
    this.#endsMs = nowMs + (this.#isAccepting ? acceptingBudgetMs : budgetMs);
    this.#isAccepting = false;
    setImmediate(() => this.#endTurn());
    return true;
  }

  #endTurn(): void {
    this.#endsMs = undefined;
    // Each gets a callback of its own. The promises of one request then run, and count, before the next one begins.
    for (let i = 0; i < Math.min(this.#waiting.length, maxPerTurn); i++) setImmediate(() => this.#beginNext());
  }

  #beginNext(): void {
    if (this.#waiting.length > 0 && this.#hasTime()) this.#waiting.shift()?.();
  }
}
