import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';

export interface BackgroundTaskOptions {
  readonly name: string;
  /** Time until the first run and between two runs, in milliseconds. */
  readonly everyMs: number;
  /** Ends soon after `stop` is aborted. Resolves with the time until the next run if that differs, in milliseconds. */
  readonly run: (stop: AbortSignal) => Promise<number | undefined>;
  /** Time until the next run after a failure, in milliseconds; `everyMs` by default. */
  readonly retryMs?: number;
  /** What failed, for the log. */
  readonly activity: string;
  readonly logger: Logger;
}

/** Work that a node repeats in the background until it stops, never twice at the same time. */
export class BackgroundTask implements Stoppable {
  readonly name: string;
  readonly #options: BackgroundTaskOptions;
  readonly #stopping = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  #running: Promise<void> = Promise.resolve();
  #isRunning = false;
  /** Time until the next run that `hurry` has asked for during the current one. */
  #hurryMs: number | undefined;
  #isFailing = false;

  constructor(options: BackgroundTaskOptions) {
    this.name = options.name;
    this.#options = options;
  }

  /** Aborted when the task stops. */
  get stopSignal(): AbortSignal {
    return this.#stopping.signal;
  }

  start(afterMs = this.#options.everyMs): void {
    if (this.stopSignal.aborted) return;
    this.#timer = setTimeout(() => {
      this.#running = this.#run();
    }, afterMs);
  }

  /**
   * Brings the next run forward, to `afterMs` from now or from the end of the current one. Does nothing before `start`.
   */
  hurry(afterMs: number): void {
    if (this.#isRunning) this.#hurryMs = afterMs;
    else if (this.#timer !== undefined && this.#hurryMs === undefined) {
      this.#hurryMs = afterMs;
      clearTimeout(this.#timer);
      this.start(afterMs);
    }
  }

  /** Waits for the run in progress. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    clearTimeout(this.#timer);
    await this.#running;
  }

  /** Logs the first of several failures and their end, because some causes last for hours. */
  async #run(): Promise<void> {
    const { run, everyMs, retryMs = everyMs, activity, logger } = this.#options;
    let nextMs: number | undefined;
    this.#isRunning = true;
    this.#hurryMs = undefined;
    try {
      nextMs = await run(this.stopSignal);
      if (this.#isFailing) logger.info(`${activity} works again`);
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing && !this.stopSignal.aborted) {
        logger.warn({ err: error }, `${activity} failed and will be retried`);
      }
      this.#isFailing = true;
      nextMs = retryMs;
    }
    this.#isRunning = false;
    this.start(this.#hurryMs ?? nextMs);
  }
}
