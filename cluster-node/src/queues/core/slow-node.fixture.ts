import type { Random } from '@grapevine/shared/ports/random.ts';
import type { QueueEffect } from './events.ts';
import { entryOf } from './queue-disk.fixture.ts';
import { SingleNode } from './queues.fixture.ts';

export type Write = Extract<QueueEffect, { type: 'write' }>;
export type Response = Extract<QueueEffect, { ticket: number }>;

export interface SlowNodeListener {
  /** Called just before the queues learn of it. */
  flushed(write: Write): void;
  responded(response: Response): void;
}

/** More writes at one moment mean that the queues repeat a write without a pause. */
const maxWritesAtOnce = 5_000;

/** A single node whose writes take time to reach the disk and then the voters, or fail. They keep their order. */
export class SlowNode {
  readonly node = new SingleNode(8);
  /** The longest time for each of the two steps. */
  maxDelayMs = 0;
  failureRate = 0;
  readonly #random: Random;
  readonly #listener: SlowNodeListener;
  #unflushed: { readonly write: Write; readonly dueMs: number }[] = [];
  #unconfirmed: { readonly writeId: number; readonly size: number; readonly dueMs: number }[] = [];

  constructor(random: Random, listener: SlowNodeListener) {
    this.#random = random;
    this.#listener = listener;
    this.node.carryOut = (effects) => {
      for (const effect of effects) {
        if (effect.type === 'write') this.#unflushed.push({ write: effect, dueMs: this.#dueMs() });
        else if ('ticket' in effect) listener.responded(effect);
      }
    };
  }

  get nowMs(): number {
    return this.node.now.monotonicMs;
  }

  /** Loses what is not flushed. */
  restart(): void {
    this.#unflushed = [];
    this.#unconfirmed = [];
    this.node.restart();
  }

  /** Time passes, and everything that is due happens. */
  wait(forMs: number): void {
    const untilMs = this.nowMs + forMs;
    for (this.#continueWrites(); this.nowMs < untilMs; this.#continueWrites()) {
      const dueMs = [this.#unflushed, this.#unconfirmed].map(([first]) => first?.dueMs ?? untilMs);
      this.node.sleep(Math.max(1, Math.ceil(Math.min(untilMs, this.node.queues.wakeAtMs, ...dueMs) - this.nowMs)));
    }
  }

  #continueWrites(): void {
    for (let i = 0; i < maxWritesAtOnce; i++) {
      const [[unconfirmed], [unflushed]] = [this.#unconfirmed, this.#unflushed];
      if (unconfirmed !== undefined && unconfirmed.dueMs <= this.nowMs) {
        this.#unconfirmed.shift();
        this.node.step({ type: 'flushed', sizes: [], records: [], topics: [], written: [unconfirmed] });
      } else if (unflushed !== undefined && unflushed.dueMs <= this.nowMs) {
        this.#unflushed.shift();
        this.#flush(unflushed.write);
      } else return;
    }
    throw new Error('The queues write without end.');
  }

  #flush(write: Write): void {
    const { writeId, records } = write;
    if (this.#random.float() < this.failureRate) {
      this.node.step({ type: 'write-failed', writeId });
      return;
    }
    this.#listener.flushed(write);
    const size = this.node.append(records.map(entryOf));
    this.#unconfirmed.push({ writeId, size, dueMs: this.#dueMs() });
  }

  #dueMs(): number {
    return this.nowMs + this.#random.below(this.maxDelayMs + 1);
  }
}
