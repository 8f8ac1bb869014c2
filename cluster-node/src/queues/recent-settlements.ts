import { compareTokens, type Place, type Token } from './records.ts';

/** Enough for the responses that can be lost when a connection breaks. */
const most = 1_000;

/** The last confirmed settlements. A worker that did not get the response settles once more, and is not late. */
export class RecentSettlements {
  /** A ring. Every job is added and hardly any is looked for, so a map would cost more than it saves. */
  readonly #settled: { readonly place: Place; readonly token: Token }[] = [];
  #next = 0;

  add(place: Place, token: Token): void {
    this.#settled[this.#next] = { place, token };
    this.#next = (this.#next + 1) % most;
  }

  has({ origin, seq }: Place, token: Token): boolean {
    return this.#settled.some(
      (one) => one.place.seq === seq && one.place.origin === origin && compareTokens(one.token, token) === 0,
    );
  }
}
