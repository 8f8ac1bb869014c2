import type { Now } from '@grapevine/cluster-node/replication/core/ports.ts';

/** The wall clocks' time when a simulation begins. */
const startWallMs = 1_700_000_000_000;
/** A process's monotonic clock starts neither at 0 nor at the same value as others. */
const firstMonotonicMs = 1_000;

/** What a correct wall clock shows at a simulated time. */
export function trueWallMs(simulatedMs: number): number {
  return startWallMs + Math.floor(simulatedMs);
}

/** A node's clocks. The wall clock may be wrong and jump; the monotonic clock restarts with each process. */
export class NodeClock {
  readonly #simulatedMs: () => number;
  #startedMs = 0;
  /** How far the wall clock is ahead of the true time, in milliseconds. */
  offsetMs = 0;

  constructor(simulatedMs: () => number) {
    this.#simulatedMs = simulatedMs;
  }

  /** A new process starts. */
  start(): void {
    this.#startedMs = this.#simulatedMs();
  }

  now(): Now {
    const simulatedMs = this.#simulatedMs();
    return { wallMs: this.wallMs(), monotonicMs: simulatedMs - this.#startedMs + firstMonotonicMs };
  }

  wallMs(): number {
    return trueWallMs(this.#simulatedMs()) + this.offsetMs;
  }

  /** The simulated time at which the monotonic clock reaches a value. */
  simulatedMsAt(monotonicMs: number): number {
    return monotonicMs - firstMonotonicMs + this.#startedMs;
  }
}
