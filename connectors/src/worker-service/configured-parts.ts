import { isDeepStrictEqual } from 'node:util';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';

/** What a running part was started with. */
interface Started<Settings, Part> {
  readonly settings: Settings;
  readonly part: Part;
}

/** Runs one part for each name in a section of the configuration, such as an endpoint for webhooks. */
export class ConfiguredParts<Settings, Part extends Stoppable> implements Stoppable {
  readonly name: string;
  readonly #start: (name: string, settings: Settings) => Part;
  readonly #running = new Map<string, Started<Settings, Part>>();
  /** Changes are applied one after the other. */
  #applied: Promise<void> = Promise.resolve();

  constructor(name: string, start: (name: string, settings: Settings) => Part) {
    this.name = name;
    this.#start = start;
  }

  *[Symbol.iterator](): Iterator<Part> {
    for (const { part } of this.#running.values()) yield part;
  }

  has(name: string): boolean {
    return this.#running.has(name);
  }

  /** Starts new parts, stops removed parts, and restarts the parts whose settings have changed. */
  apply(all: Readonly<Record<string, Settings>>): Promise<void> {
    this.#applied = this.#applied.then(async () => {
      const ended = [...this.#running].filter(([name, { settings }]) => !isDeepStrictEqual(settings, all[name]));
      await Promise.all(ended.map(([, { part }]) => part.stop()));
      for (const [name] of ended) this.#running.delete(name);
      for (const [name, settings] of Object.entries(all)) {
        if (!this.#running.has(name)) this.#running.set(name, { settings, part: this.#start(name, settings) });
      }
    });
    return this.#applied;
  }

  stop(): Promise<void> {
    return this.apply({});
  }
}
