import type { Random } from '@grapevine/shared/ports/random.ts';
import type { NodeLoop } from '../node-loop.ts';
import type { DiskSchedule } from './node-disk.ts';

/** What a disk needs of the simulated world. */
export interface DiskEnvironment {
  readonly settings: { readonly writeMs: readonly [least: number, most: number] };
  nowMs(): number;
  schedule(delayMs: number, run: () => void): void;
  /** Reports that promises were resolved: their callbacks must run before time advances. */
  unsettle(): void;
}

/** How long a node's disk takes for a write, and whether it fails. */
export class DiskTiming implements DiskSchedule {
  /** How long a write takes, in milliseconds. */
  writeMs: readonly [least: number, most: number];
  /** While set, writes fail. */
  trouble: Error | undefined;
  readonly flushed: () => void;
  readonly #world: DiskEnvironment;
  readonly #loop: NodeLoop;
  readonly #random: Random;
  #process = 0;
  #freeAtMs = 0;

  constructor(world: DiskEnvironment, loop: NodeLoop, random: Random, flushed: () => void) {
    this.writeMs = world.settings.writeMs;
    this.flushed = flushed;
    this.#world = world;
    this.#loop = loop;
    this.#random = random;
  }

  /** The process that wrote until now has ended: the results of its writes are dropped. */
  restart(): void {
    this.#process++;
    this.#freeAtMs = this.#world.nowMs();
  }

  failure(): Error | undefined {
    return this.trouble;
  }

  /**
   * A disk carries out one write at a time, so that writes end in the order in which they began. The process learns of
   * the end when its event loop gets to it.
   */
  afterWrite(run: () => void): void {
    const process = this.#process;
    const nowMs = this.#world.nowMs();
    const [least, most] = this.writeMs;
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + least + (most - least) * this.#random.float();
    this.#world.schedule(this.#freeAtMs - nowMs, () => {
      if (process !== this.#process) return;
      this.#loop.run(() => {
        this.#world.unsettle();
        run();
      });
    });
  }
}
