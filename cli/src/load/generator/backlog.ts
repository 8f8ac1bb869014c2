import type { ExchangeOutcome } from './exchange.ts';

/**
 * A step is divided into this many parts. A pause or a long latency makes the backlog grow in one or two parts, whereas
 * overload makes it grow in all parts.
 */
const parts = 4;
/** The backlog may grow by this share of a part's requests, which is within the precision of a ramp. */
const toleratedShare = 0.05;
/** At a low rate, a short delay on a busy machine can keep this many requests waiting. */
const toleratedRequests = 5;

/**
 * Tells whether a target serves requests at a lower rate than they are due. A generous latency goal does not show that,
 * because the step ends before the requests have piled up high enough.
 */
export class Backlog {
  readonly #startedMs: number;
  readonly #partMs: number;
  readonly #counts = Array.from({ length: parts }, () => ({ due: 0, ended: 0 }));

  /** `startedMs` is a time of the monotonic clock, and `seconds` the duration of the step. */
  constructor(startedMs: number, seconds: number) {
    this.#startedMs = startedMs;
    this.#partMs = (seconds * 1_000) / parts;
  }

  add({ endedMs, latencyMs }: ExchangeOutcome): void {
    this.#count('due', endedMs - latencyMs);
    this.#count('ended', endedMs);
  }

  /** Whether the target has responded in each part of the step, but to clearly fewer requests than were due. */
  get hasKeptGrowing(): boolean {
    return this.#counts.every(({ due, ended }) => ended > 0 && due - ended > toleranceFor(due));
  }

  #count(event: 'due' | 'ended', atMs: number): void {
    const counts = this.#counts[Math.floor((atMs - this.#startedMs) / this.#partMs)];
    if (counts !== undefined) counts[event]++;
  }
}

/** Requests arrive at random, so their number in a part varies by its square root. */
function toleranceFor(due: number): number {
  return Math.max(toleratedRequests, Math.sqrt(due), toleratedShare * due);
}
