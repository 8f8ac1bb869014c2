import type { Random } from '@grapevine/shared/ports/random.ts';

export type Protocol = 'udp' | 'tcp';

/** What a fault does to a packet from one host to another: its delay in milliseconds, infinite if it is lost. */
export type Disturbance = (from: string, to: string, protocol: Protocol, bytes: number) => number;

/** The network between the hosts. */
export class Links {
  readonly disturbances = new Set<Disturbance>();
  /** The hosts whose links have little bandwidth. */
  readonly narrowHosts = new Set<string>();
  /** The least time from one host to another, in milliseconds. */
  latencyMs = 0.2;
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** How many bytes a connection sends before it waits for them to arrive. */
  windowBytes(from: string, to: string): number {
    const isNarrow = from !== to && from !== 'operator' && (this.narrowHosts.has(from) || this.narrowHosts.has(to));
    return isNarrow ? 4_096 : Number.POSITIVE_INFINITY;
  }

  delayMs(from: string, to: string, protocol: Protocol, bytes: number): number {
    if (from === to) return 0.2 + this.#random.float();
    let delayMs = this.latencyMs + this.#random.float();
    for (const disturbance of this.disturbances) delayMs += disturbance(from, to, protocol, bytes);
    return delayMs;
  }
}
