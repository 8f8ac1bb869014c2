import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';

/**
 * The time until a task's next step: a number of milliseconds, or its `everyMs` if undefined. `more` means that work is
 * left, and pauses for as long as the step took, so that the task takes at most half of the time.
 */
export type Pause = number | 'more' | undefined;

/** Brings the next step of a task forward, to `afterMs` from now or from the end of the current step. */
export type Hurry = (afterMs: number) => void;

/** Work that a node repeats in the background. `start/upkeep.ts` lists all of it. */
export interface Task {
  /** What the task does, such as "packing the database". After a failure, the log line says that this has failed. */
  readonly name: string;
  /** Time between two steps, in milliseconds. It is also the default of `firstMs` and `retryMs`. */
  readonly everyMs: number;
  readonly firstMs?: number;
  /** Time after a step that has failed. */
  readonly retryMs?: number;
  /** Ends soon after `stop` is aborted. `tookMs` returns the time since the step began. */
  step(stop: AbortSignal, tookMs: () => number): Promise<Pause>;
  /** Called once, for a task that some events make urgent. */
  hurryWith?(hurry: Hurry): void;
}

/**
 * Pauses of at least this many milliseconds end at the nearest multiple of this number. An idle node then wakes once
 * for all its tasks, and waking takes more CPU time than their steps.
 */
const beatMs = 1_000;

/** Runs the steps of tasks until it stops, never two steps of one task at the same time. */
export class Scheduler {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();
  readonly #timers = new Map<Task, Timer>();
  readonly #running = new Map<Task, Promise<void>>();
  /** The pauses that `Hurry` has asked for since the last step began. */
  readonly #hurried = new Map<Task, number>();
  readonly #failing = new Set<Task>();

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock;
    this.#logger = logger;
  }

  start(tasks: readonly Task[]): void {
    for (const task of tasks) {
      this.#schedule(task, task.firstMs ?? task.everyMs);
      task.hurryWith?.((afterMs) => this.#hurry(task, afterMs));
    }
  }

  /** Waits for the steps in progress. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    for (const timer of this.#timers.values()) timer.close();
    await Promise.all(this.#running.values());
  }

  #hurry(task: Task, afterMs: number): void {
    const isWaiting = this.#timers.has(task);
    // A step that was already brought forward keeps its timer. If each event restarted the timer, frequent events would
    // put the step off forever.
    if (isWaiting && this.#hurried.has(task)) return;
    this.#hurried.set(task, afterMs);
    if (isWaiting) this.#schedule(task, afterMs);
  }

  #schedule(task: Task, afterMs: number): void {
    if (this.#stopping.signal.aborted) return;
    this.#timers.get(task)?.close();
    const run = (): void => void this.#running.set(task, this.#run(task));
    const nowMs = this.#clock.monotonicMs();
    const delayMs = afterMs < beatMs ? afterMs : Math.ceil(Math.round((nowMs + afterMs) / beatMs) * beatMs - nowMs);
    this.#timers.set(task, this.#clock.setTimer(run, delayMs));
  }

  async #run(task: Task): Promise<void> {
    this.#timers.delete(task);
    this.#hurried.delete(task);
    const pauseMs = await this.#step(task);
    this.#schedule(task, this.#hurried.get(task) ?? pauseMs ?? task.everyMs);
  }

  /** Logs the first of several failures and their end, because some causes last for hours. */
  async #step(task: Task): Promise<number | undefined> {
    const stop = this.#stopping.signal;
    const startedMs = this.#clock.monotonicMs();
    const tookMs = (): number => this.#clock.monotonicMs() - startedMs;
    try {
      const pause = await task.step(stop, tookMs);
      if (this.#failing.delete(task)) this.#logger.info(`${task.name} works again`);
      return pause === 'more' ? tookMs() : pause;
    } catch (error) {
      if (!this.#failing.has(task) && !stop.aborted) {
        this.#logger.warn({ err: error }, `${task.name} failed and will be retried`);
      }
      this.#failing.add(task);
      return task.retryMs;
    }
  }
}
