import { FairQueue, type Share } from '@grapevine/shared/http/fair-queue.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { BusyMeter, type Cpu } from '@grapevine/shared/ports/cpu.ts';
import type { Time } from './time.ts';

interface Work {
  readonly ms: number;
  readonly run: () => void;
}

/**
 * The one thread of a process. Work takes time by its size, and everything else waits meanwhile. Each turn handles the
 * events that have arrived, and begins one request. Callers take turns, as they do behind a node's pacer.
 */
export class SimCpu implements Cpu {
  readonly #time: Time;
  readonly #msPerKib: number;
  readonly #meter: BusyMeter;
  readonly #events: Work[] = [];
  readonly #requests = new FairQueue<Work>();
  #turn: Work[] = [];
  #isWorking = false;
  #activeMs = 0;

  /** With 0 as `msPerKib`, computing takes no time. */
  constructor(time: Time, clock: Clock, msPerKib: number) {
    this.#time = time;
    this.#msPerKib = msPerKib;
    this.#meter = new BusyMeter(clock, () => this.#activeMs);
  }

  get isBusy(): boolean {
    return this.#meter.isBusy;
  }

  handleEvent(run: () => void): void {
    if (this.#isWorking) this.#events.push({ ms: 0, run });
    else run();
  }

  beginRequest(share: Share, bytes: number, run: () => void): void {
    if (this.#msPerKib === 0) {
      run();
      return;
    }
    this.#requests.add({ ms: this.#msFor(bytes), run }, share, this.#time.nowMs);
    if (!this.#isWorking) this.#workOnNext();
  }

  /** Holds up all further events for the time that work on so many bytes takes. */
  spend(bytes: number): void {
    if (this.#msPerKib === 0) return;
    this.#events.push({ ms: this.#msFor(bytes), run: () => {} });
    if (!this.#isWorking) this.#workOnNext();
  }

  #msFor(bytes: number): number {
    return (this.#msPerKib * bytes) / 1024;
  }

  #workOnNext(): void {
    if (this.#turn.length === 0) this.#turn = this.#events.splice(0).concat(this.#requests.take() ?? []);
    const work = this.#turn.shift();
    this.#isWorking = work !== undefined;
    if (work === undefined) return;
    this.#time.after(work.ms, () => {
      this.#activeMs += work.ms;
      this.#time.after(0, () => this.#workOnNext());
      work.run();
    });
  }
}
