import process from 'node:process';
import { setImmediate as turn } from 'node:timers/promises';
import { EventQueue } from '../../event-queue.ts';

/** Turns of the event loop after which work that takes no simulated time counts as endless. */
const maxTurns = 100_000;

/** Simulated time. It passes only when all processes wait: for a timer, a disk, a peer or their `SimCpu`. */
export class Time {
  nowMs = 0;
  readonly #events = new EventQueue();
  #hasRun = false;

  /** Returns the function that cancels the event. */
  after(ms: number, run: () => void): () => void {
    let pending: (() => void) | undefined = run;
    this.#events.add(this.nowMs + ms, () => {
      this.#hasRun = pending !== undefined;
      pending?.();
    });
    return () => {
      pending = undefined;
    };
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Lets time pass until `work` has ended. */
  async until<Result>(work: Promise<Result>): Promise<Result> {
    let hasEnded = false;
    const end = (): void => {
      hasEnded = true;
    };
    work.then(end, end);
    for (await settle(); !hasEnded;) {
      const event = this.#events.next();
      if (event === undefined) throw new Error('Everything waits, and no event is left.');
      this.nowMs = event.atMs;
      event.run();
      if (this.#hasRun) await settle();
    }
    return work;
  }
}

/** Waits until promises, streams and work that yields have come to rest. */
async function settle(): Promise<void> {
  for (let turns = 0; turns < maxTurns; turns++) {
    await turn();
    if (!process.getActiveResourcesInfo().includes('Immediate')) return;
  }
  throw new Error('Some work yields for ever without waiting for anything.');
}
