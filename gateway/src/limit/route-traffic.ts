/** Requests after which all counts are halved, so that they describe the last one or two thousand. */
const halveEvery = 1_000;

/** Tells the routes that bring most of the recent requests from those that add little. */
export class RouteTraffic {
  /** By name of the route. */
  readonly #counts = new Map<string, number>();
  #untilHalving = halveEvery;

  count(route: string): void {
    this.#counts.set(route, (this.#counts.get(route) ?? 0) + 1);
    if (--this.#untilHalving === 0) this.#halve();
  }

  /** Whether the route has at least a quarter as many recent requests as the busiest one. */
  isBusy(route: string): boolean {
    return 4 * (this.#counts.get(route) ?? 0) >= Math.max(...this.#counts.values());
  }

  #halve(): void {
    this.#untilHalving = halveEvery;
    for (const [route, count] of this.#counts) {
      if (count < 2) this.#counts.delete(route);
      else this.#counts.set(route, Math.floor(count / 2));
    }
  }
}
