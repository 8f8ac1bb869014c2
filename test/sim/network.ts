import type { Random } from '@grapevine/shared/ports/random.ts';

/** How the network treats datagrams; shares are from 0 to 1, times are milliseconds. */
export interface NetworkWeather {
  readonly loss: number;
  readonly duplication: number;
  /** Shortest and longest delay. A wide range reorders. */
  readonly delay: readonly [least: number, most: number];
}

export const fairWeather: NetworkWeather = { loss: 0, duplication: 0, delay: [0.2, 1] };

/** Extra loss for datagrams in one direction between nodes. */
export interface LossyLinks {
  readonly from: ReadonlySet<number>;
  readonly to: ReadonlySet<number>;
  /** With 1, every datagram is lost. */
  readonly loss: number;
}

/** Extra delay for all datagrams that a node sends. */
export interface SlowSender {
  readonly from: number;
  readonly delayMs: number;
}

/**
 * A network of datagrams between numbered nodes. It loses, delays, reorders, duplicates and cuts off, all by one seed.
 */
export class Network {
  readonly counts = { sent: 0, bytes: 0 };
  weather: NetworkWeather = fairWeather;
  readonly #random: Random;
  readonly #schedule: (delayMs: number, run: () => void) => void;
  readonly #lossy = new Set<LossyLinks>();
  readonly #slow = new Set<SlowSender>();

  constructor(random: Random, schedule: (delayMs: number, run: () => void) => void) {
    this.#random = random;
    this.#schedule = schedule;
  }

  /** Whether nothing disturbs the network. */
  get isFair(): boolean {
    return this.weather === fairWeather && this.#lossy.size === 0 && this.#slow.size === 0;
  }

  /** Adds loss to links until the returned function or `heal` is called. */
  worsen(links: LossyLinks): () => void {
    this.#lossy.add(links);
    return () => this.#lossy.delete(links);
  }

  /** Adds delay until the returned function or `heal` is called. */
  delay(sender: SlowSender): () => void {
    this.#slow.add(sender);
    return () => this.#slow.delete(sender);
  }

  /** Removes all extra loss and delay, and restores normal conditions. */
  heal(): void {
    this.#slow.clear();
    this.#lossy.clear();
    this.weather = fairWeather;
  }

  /** Whether datagrams can get from one node to the other. */
  connects(from: number, to: number): boolean {
    return this.#lossOn(from, to) < 1;
  }

  send(from: number, to: number, bytes: Uint8Array, deliver: (bytes: Uint8Array) => void): void {
    const { duplication, delay } = this.weather;
    this.counts.sent++;
    this.counts.bytes += bytes.length;
    const loss = this.#lossOn(from, to);
    if (loss === 1) return;
    const copies = this.#random.float() < duplication ? 2 : 1;
    for (let copy = 0; copy < copies; copy++) {
      if (this.#random.float() < loss) continue;
      const [least, most] = delay;
      this.#schedule(this.#delayOf(from) + least + (most - least) * this.#random.float(), () => deliver(bytes));
    }
  }

  #delayOf(from: number): number {
    let delayMs = 0;
    for (const sender of this.#slow) if (sender.from === from) delayMs += sender.delayMs;
    return delayMs;
  }

  #lossOn(from: number, to: number): number {
    let loss = this.weather.loss;
    for (const links of this.#lossy) {
      if (links.from.has(from) && links.to.has(to)) loss = Math.max(loss, links.loss);
    }
    return loss;
  }
}
