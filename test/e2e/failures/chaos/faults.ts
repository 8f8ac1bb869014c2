import { rm } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { fairWeather, type ProxyNetwork, storm, type Weather } from '../../../../cli/src/load/target/proxy-network.ts';
import type { NodeFamily, NodeProcess } from '../../node-process.ts';

/** The network between severe faults: bad, but usable. */
const drizzle: Weather = { loss: 0.02, duplication: 0.01, delayMs: [0, 3] };

/** Shortest and longest times, in milliseconds. */
const calm = [200, 800] as const;
const trouble = [500, 3_000] as const;
const downTime = [0, 700] as const;

export interface FaultOptions {
  readonly family: NodeFamily;
  /** Nodes by number; index 0 is empty. */
  readonly nodes: (NodeProcess | undefined)[];
  readonly network: ProxyNetwork;
  readonly random: Random;
  /** Called with each fault, in order. */
  readonly note: (what: string) => void;
}

/** Causes random faults of single nodes and of the network at the same time, and ends all of them. */
export class Faults {
  readonly counts = { kills: 0, pauses: 0, splits: 0, storms: 0, lostDirectories: 0 };
  readonly #options: FaultOptions;
  readonly #numbers: readonly number[];

  constructor(options: FaultOptions) {
    this.#options = options;
    this.#numbers = options.nodes.flatMap((node, number) => (node === undefined ? [] : [number]));
  }

  /** Causes faults until `signal` aborts, and resolves when all have ended. One node loses its data directory. */
  async run(signal: AbortSignal): Promise<void> {
    this.#options.network.weather = drizzle;
    try {
      await Promise.all([this.#breakNodes(signal), this.#breakNetwork(signal)]);
    } finally {
      this.#options.network.weather = fairWeather;
      this.#options.network.heal();
    }
  }

  async #breakNodes(signal: AbortSignal): Promise<void> {
    // Only one node, and only after some messages are stored: two lost disks may destroy all copies of a message.
    const losesDirectoryAt = 1 + this.#options.random.below(3);
    for (let turn = 0; !signal.aborted || turn <= losesDirectoryAt; turn++) {
      await this.#pause(calm);
      const number = this.#pick();
      if (turn === losesDirectoryAt) await this.#loseDirectory(number);
      else if (this.#options.random.below(2) === 0) await this.#kill(number);
      else await this.#stop(number);
    }
  }

  async #breakNetwork(signal: AbortSignal): Promise<void> {
    const { network, note } = this.#options;
    while (!signal.aborted) {
      await this.#pause(calm);
      if (this.#options.random.below(3) === 0) {
        this.counts.storms++;
        note('storm');
        network.weather = storm;
        await this.#pause(trouble);
        network.weather = drizzle;
      } else {
        const side = this.#numbers.filter(() => this.#options.random.below(5) < 2);
        if (side.length === 0 || side.length === this.#numbers.length) continue;
        this.counts.splits++;
        note(`split off ${side.join(', ')}`);
        network.split(side);
        await this.#pause(trouble);
        network.heal();
      }
      note('network mended');
    }
  }

  async #kill(number: number): Promise<void> {
    this.counts.kills++;
    this.#options.note(`kill node-${number}`);
    await this.#node(number).end('SIGKILL');
    await this.#pause(downTime);
    await this.#start(number);
  }

  async #stop(number: number): Promise<void> {
    this.counts.pauses++;
    this.#options.note(`stop node-${number}`);
    await this.#node(number).pause();
    await this.#pause(trouble);
    this.#node(number).resume();
    this.#options.note(`node-${number} resumes`);
  }

  async #loseDirectory(number: number): Promise<void> {
    this.counts.lostDirectories++;
    this.#options.note(`node-${number} loses its data directory`);
    await this.#node(number).end('SIGKILL');
    await rm(this.#options.family.folder(number), { recursive: true });
    await this.#start(number);
  }

  async #start(number: number): Promise<void> {
    this.#options.nodes[number] = await this.#options.family.start(number);
    this.#options.note(`node-${number} is ready`);
  }

  #node(number: number): NodeProcess {
    const node = this.#options.nodes[number];
    if (node === undefined) throw new Error(`node-${number} does not exist.`);
    return node;
  }

  #pick(): number {
    return this.#numbers[this.#options.random.below(this.#numbers.length)] ?? 1;
  }

  #pause([least, most]: readonly [number, number]): Promise<void> {
    return delay(least + (most - least) * this.#options.random.float());
  }
}
