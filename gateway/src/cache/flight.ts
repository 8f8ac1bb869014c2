import type { StoredResponse } from './stored-response.ts';
import { type HeaderReader, type Selection, selects } from './vary.ts';

/**
 * The result for the requests that wait: a response, or the reason why each of these requests must send its own
 * request.
 */
export type FlightOutcome = StoredResponse | 'unshared' | 'failed';

/** One request to an upstream, whose response is shared with identical requests that arrive meanwhile. */
export class Flight {
  readonly uri: string;
  readonly route: string;
  readonly selection: Selection;
  /**
   * When the flight started, by a counter that also numbers the arrivals of requests, so that the two can be compared.
   */
  readonly order: number;
  /**
   * Whether the resource has changed since the request was sent. The response was correct then, but must not be stored.
   */
  invalidated = false;
  /** Whether a request has timed out waiting for this flight, so that no more requests join it. */
  isLate = false;
  readonly #outcome = Promise.withResolvers<FlightOutcome>();
  readonly outcome = this.#outcome.promise;
  readonly #timeoutMs: number;
  #timeout: Promise<'late'> | undefined = undefined;
  #timer: NodeJS.Timeout | undefined = undefined;
  #waiting = 0;
  #onAbandoned: (() => void) | undefined = undefined;

  /** `timeoutMs`: longest time that another request waits for this flight. */
  constructor(parts: Pick<Flight, 'uri' | 'route' | 'selection' | 'order'>, timeoutMs: number) {
    this.uri = parts.uri;
    this.route = parts.route;
    this.selection = parts.selection;
    this.order = parts.order;
    this.#timeoutMs = timeoutMs;
  }

  /** Number of requests that wait. */
  get waiting(): number {
    return this.#waiting;
  }

  /** Calls `listener` when no request waits any more. It replaces any earlier listener. */
  onAbandoned(listener: () => void): void {
    this.#onAbandoned = listener;
  }

  /** Adds a waiting request, until the returned function is called. */
  join(): () => void {
    let isJoined = true;
    this.#waiting++;
    return () => {
      if (!isJoined) return;
      isJoined = false;
      this.#waiting--;
      if (this.#waiting === 0) this.#onAbandoned?.();
    };
  }

  /** Resolves to the outcome, or to `late` after the timeout. */
  wait(): Promise<FlightOutcome | 'late'> {
    // All waiting requests share one timer: the first request has waited longest.
    this.#timeout ??= new Promise((resolve) => {
      this.#timer = setTimeout(() => resolve('late'), this.#timeoutMs);
    });
    return Promise.race([this.outcome, this.#timeout]);
  }

  settle(outcome: FlightOutcome): void {
    clearTimeout(this.#timer);
    this.#outcome.resolve(outcome);
  }
}

/** The flights in progress, by URI. */
export class Flights {
  readonly #byUri = new Map<string, Flight[]>();

  find(uri: string, route: string, read: HeaderReader): Flight | undefined {
    return this.#byUri.get(uri)?.find((one) => !one.isLate && one.route === route && selects(one.selection, read));
  }

  add(flight: Flight): void {
    this.#byUri.getOrInsert(flight.uri, []).push(flight);
  }

  /**
   * Call this method when the flight is settled. Until then, a change of its resource must be able to find the flight.
   */
  delete(flight: Flight): void {
    const left = (this.#byUri.get(flight.uri) ?? []).filter((one) => one !== flight);
    if (left.length === 0) this.#byUri.delete(flight.uri);
    else this.#byUri.set(flight.uri, left);
  }

  /**
   * Reports that the resources whose URIs pass `matches` have changed. Their responses in progress are not stored, and
   * later requests cannot join their flights.
   */
  invalidate(matches: (uri: string) => boolean): void {
    for (const uri of this.#byUri.keys()) if (matches(uri)) this.invalidateAt(uri);
  }

  invalidateAt(uri: string): void {
    for (const flight of this.#byUri.get(uri) ?? []) flight.invalidated = true;
    this.#byUri.delete(uri);
  }
}
