import { createHash } from 'node:crypto';
import {
  type GroupReport,
  type GroupSettings,
  type Job,
  JobPostponed,
  JobRejected,
  RetryLater,
  type WorkOptions,
} from '@grapevine/client/connect.ts';
import type { ManualClock } from '@grapevine/shared/ports/clock.ts';
import type { EndpointQueue } from './endpoint.ts';

interface Waiting {
  readonly job: Omit<Job, 'attempt'>;
  readonly attempts: number;
  readonly dueMs: number;
}

/** A work queue in memory. While nothing is due, it moves the clock on to the next retry. */
export class MemoryQueue implements EndpointQueue {
  readonly clock: ManualClock;
  #waiting: Waiting[] = [];
  #maxAttempts = 1;
  #isPaused = false;
  #changed = Promise.withResolvers<void>();
  /** Times between two attempts for the same message, in milliseconds. */
  readonly delays: number[] = [];
  readonly settled: string[] = [];
  readonly dead: string[] = [];

  constructor(clock: ManualClock) {
    this.clock = clock;
  }

  publish(text: string, contentType = 'application/json', headers: Job['headers'] = {}): string {
    const id = createHash('sha256').update(text).digest('hex');
    const message = {
      id,
      topic: 'orders/eu',
      author: 'ada',
      body: text,
      text,
      contentType,
      headers,
      key: undefined,
    };
    const job = {
      ...message,
      endsKey: false,
      createdAt: new Date(0),
      fencingToken: 1n,
      idempotencyKey: undefined,
      signal: new AbortController().signal,
      progress: async () => undefined,
    };
    this.#add({ job, attempts: 0, dueMs: 0 });
    return id;
  }

  /** Texts of the messages that are neither settled nor dead. */
  get backlog(): string[] {
    return this.#waiting.map(({ job }) => job.text);
  }

  async define({ maxAttempts, paused }: GroupSettings): Promise<void> {
    this.#maxAttempts = maxAttempts ?? this.#maxAttempts;
    this.#isPaused = paused ?? this.#isPaused;
    this.#change();
  }

  async inspect(): Promise<GroupReport> {
    const retrying = this.#waiting.filter(({ attempts }) => attempts > 0).length;
    const depth = this.#waiting.length;
    return {
      ordered: false,
      orderAcrossAuthors: false,
      maxAttempts: 5,
      maxInFlight: 1_000,
      keepResults: false,
      topics: [],
      paused: this.#isPaused,
      depth,
      retrying,
      deadLetters: this.dead.length,
      oldest: undefined,
    };
  }

  async work(handle: (job: Job<never>) => unknown, { concurrency = 1, signal }: WorkOptions = {}): Promise<void> {
    const running = new Set<Promise<void>>();
    const aborted = new Promise<void>((resolve) => signal?.addEventListener('abort', () => resolve()));
    while (signal?.aborted !== true) {
      const next = running.size < concurrency ? this.#take(running.size === 0) : undefined;
      if (next === undefined) {
        await Promise.race([aborted, this.#changed.promise, ...running]);
        continue;
      }
      const run = this.#run(next, handle).finally(() => running.delete(run));
      running.add(run);
    }
    await Promise.all(running);
  }

  #take(mayWait: boolean): Waiting | undefined {
    const [first] = this.#waiting.toSorted((a, b) => a.dueMs - b.dueMs);
    const waitMs = (first?.dueMs ?? 0) - this.clock.monotonicMs();
    if (first === undefined || this.#isPaused || (waitMs > 0 && !mayWait)) return undefined;
    if (waitMs > 0) this.clock.advance(waitMs);
    this.#waiting = this.#waiting.filter((one) => one !== first);
    return first;
  }

  async #run({ job, attempts }: Waiting, handle: (job: Job<never>) => unknown): Promise<void> {
    try {
      await handle({ ...job, attempt: attempts + 1 } as Job<never>);
      this.settled.push(job.text);
    } catch (error) {
      const used = error instanceof JobPostponed ? attempts : attempts + 1;
      if (error instanceof JobRejected || used === this.#maxAttempts) return void this.dead.push(job.text);
      const delayMs = error instanceof RetryLater ? error.delayMs : 1_000;
      this.delays.push(delayMs);
      this.#add({ job, attempts: used, dueMs: this.clock.monotonicMs() + delayMs });
    }
  }

  #add(waiting: Waiting): void {
    this.#waiting.push(waiting);
    this.#change();
  }

  #change(): void {
    this.#changed.resolve();
    this.#changed = Promise.withResolvers();
  }
}
