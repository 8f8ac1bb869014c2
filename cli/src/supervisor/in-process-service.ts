import { setTimeout as delay } from 'node:timers/promises';
import { type ConfigSources, loadConfig } from '@grapevine/shared/config/load.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { stopAll, stopDeadlineOf } from '@grapevine/shared/process/lifecycle.ts';
import { describeFailure, type Service, type StartedService } from '@grapevine/shared/run-service/run-service.ts';
import type { Logger } from 'pino';
import { defaultRestartPolicy, nextDelay } from './backoff.ts';

export interface InProcessServiceOptions {
  readonly startService: Service['start'];
  /** Read again at every start. */
  readonly sources: ConfigSources;
  readonly logger: Logger;
  readonly clock: Clock;
  /** Time for a graceful shutdown, in milliseconds. Default: the same as for a service with its own process. */
  readonly stopDeadlineMs?: number;
  readonly onRestarting?: (how: string, restartInMs: number) => void;
  readonly onRestarted?: () => void;
}

/** A service that shares this process with other services. An error that it does not handle ends the whole process. */
export class InProcessService {
  readonly #options: InProcessServiceOptions;
  readonly #stopping = new AbortController();
  #service: StartedService | undefined;
  /** The last start, or the last stop for a restart. */
  #change: Promise<unknown> = Promise.resolve();
  #startedMs = 0;
  #delayMs = 0;

  constructor(options: InProcessServiceOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#service !== undefined;
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  /** Rejects if the service cannot start. Once started, the service is restarted whenever it asks for a restart. */
  start(): Promise<void> {
    const started = this.#launch();
    this.#change = started.catch(() => {});
    return started;
  }

  /** Logs why a start has failed, and tries again until a start succeeds. */
  retry(error: unknown): void {
    const reason = describeFailure(error);
    this.#options.logger.error({ reason }, 'cannot start; trying again');
    void this.#startLater(`could not start: ${reason}`);
  }

  async reload(): Promise<void> {
    await this.#service?.reload?.();
  }

  /** Returns whether the service has stopped in time and without errors. */
  async stop(reason: string): Promise<boolean> {
    this.#stopping.abort();
    // A service can only be stopped once it has started.
    await this.#change;
    return this.#stopService(reason);
  }

  async #launch(): Promise<void> {
    if (this.stopping.aborted) return;
    const { startService, logger, clock } = this.#options;
    this.#startedMs = clock.monotonicMs();
    // More gateway workers would be more processes.
    const environment = { ...this.#options.sources.environment, GRAPEVINE_GATEWAY__WORKERS: '1' };
    const sources = { ...this.#options.sources, environment };
    this.#service = await startService(loadConfig(sources), logger, sources);
    logger.info({ ports: this.#service.ports }, 'ready');
    void this.#service.ended?.then(async (reason) => {
      if (this.stopping.aborted) return;
      this.#change = this.#stopService(reason);
      await this.#change;
      await this.#startLater('ended to be restarted');
    });
  }

  async #startLater(how: string): Promise<void> {
    const { clock, onRestarting, onRestarted } = this.#options;
    this.#delayMs = nextDelay(defaultRestartPolicy, this.#delayMs, clock.monotonicMs() - this.#startedMs);
    onRestarting?.(how, this.#delayMs);
    await delay(this.#delayMs, undefined, { signal: this.stopping }).catch(() => {});
    if (!this.stopping.aborted) void this.start().then(onRestarted, (error: unknown) => this.retry(error));
  }

  async #stopService(reason: string): Promise<boolean> {
    const service = this.#service;
    this.#service = undefined;
    if (service === undefined) return true;
    const { logger, stopDeadlineMs: deadlineMs = stopDeadlineOf(service.drainMs) } = this.#options;
    logger.info({ reason }, 'stopping');
    const late = new AbortController();
    const timeout = delay(deadlineMs, undefined, { signal: late.signal }).catch(() => {});
    const isClean = await Promise.race([stopAll(service.parts, logger), timeout]);
    late.abort();
    if (isClean === undefined) logger.error({ deadlineMs }, 'did not stop in time');
    else logger.info('stopped');
    return isClean === true;
  }
}
