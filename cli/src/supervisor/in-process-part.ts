import { setTimeout as delay } from 'node:timers/promises';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { stopAll } from '@grapevine/shared/process/lifecycle.ts';
import { LogOutput } from '@grapevine/shared/process/log-output.ts';
import { createLogger, flushLog } from '@grapevine/shared/process/logging.ts';
import type { Service, StartedService } from '@grapevine/shared/run-service/run-service.ts';
import type { Logger } from 'pino';
import { defaultRestartPolicy, nextDelay } from './backoff.ts';
import { openLog } from './log-file.ts';
import type { Part, PartOptions } from './part.ts';
import { waitUntilReady } from './readiness.ts';

export interface InProcessOptions extends PartOptions {
  readonly startService: Service['start'];
  readonly configFile: string | undefined;
  /** Id of this process. */
  readonly ownPid: number;
  /** Runs `launch` after the parts that were created before have been launched. */
  readonly inTurn: (launch: () => Promise<void>) => Promise<void>;
}

/** A service of the cluster that runs in this process. An error that it does not handle ends the whole process. */
export class InProcessPart implements Part {
  readonly #options: InProcessOptions;
  readonly #logger: Logger;
  readonly #stopping = new AbortController();
  #service: StartedService | undefined;
  #launched: Promise<void> = Promise.resolve();
  /** The last stop for a restart. */
  #stopped: Promise<void> = Promise.resolve();
  #startedMs = 0;
  #delayMs = 0;
  #wasReady = false;
  #unready = 'it has not been started';

  constructor(options: InProcessOptions) {
    this.#options = options;
    const { plan, environment, configFile, logFile } = options;
    const { level } = loadConfig({ file: configFile, environment }).log;
    this.#logger = createLogger({ name: plan.name, level, destination: new LogOutput(openLog(logFile).descriptor) });
  }

  get plan(): PartOptions['plan'] {
    return this.#options.plan;
  }

  get pid(): number | undefined {
    return this.#service === undefined ? undefined : this.#options.ownPid;
  }

  get wasReady(): boolean {
    return this.#wasReady;
  }

  get listens(): boolean {
    return this.#service !== undefined;
  }

  get unready(): string {
    return this.#unready;
  }

  async start(): Promise<void> {
    const { inTurn, plan, fetch, onEvent, ownPid } = this.#options;
    this.#launched = inTurn(() => this.#launch());
    await this.#launched;
    const { signal } = this.#stopping;
    const noteReason = (reason: string): void => {
      this.#unready = reason;
    };
    // Rejects only when this part is stopped.
    await waitUntilReady(plan.readiness, signal, fetch, noteReason).catch(() => {});
    if (signal.aborted) return;
    onEvent({ type: 'ready', name: plan.name, pid: ownPid, restarted: this.#wasReady });
    this.#wasReady = true;
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    // A service can only be stopped once it has started.
    await this.#launched.catch(() => {});
    await Promise.all([this.#stopped, this.#stopService('the cluster stops')]);
  }

  async #launch(): Promise<void> {
    if (this.#stopping.signal.aborted) return;
    this.#unready = 'it is starting';
    this.#startedMs = this.#options.clock.monotonicMs();
    const sources = { file: this.#options.configFile, environment: this.#options.environment };
    this.#service = await this.#options.startService(loadConfig(sources), this.#logger, sources);
    const { ports, ended } = this.#service;
    this.#logger.info({ ports }, 'ready');
    // If the new start fails, so does the process: its supervisor, or its user, has to know.
    void ended?.then((reason) => this.#restart(reason));
  }

  async #stopService(reason: string): Promise<void> {
    const service = this.#service;
    this.#service = undefined;
    if (service === undefined) return;
    this.#logger.info({ reason }, 'stopping');
    const { stopDeadlineMs } = this.#options;
    const late = new AbortController();
    await Promise.race([
      stopAll(service.parts, this.#logger),
      delay(stopDeadlineMs, undefined, { signal: late.signal }).then(
        () => this.#logger.error({ deadlineMs: stopDeadlineMs }, 'did not stop in time'),
        () => {},
      ),
    ]);
    late.abort();
    await flushLog(this.#logger);
  }

  /** Starts the service again because it asked for that, such as a node that changes to a new origin. */
  async #restart(reason: string): Promise<void> {
    const { plan, clock, onEvent, ownPid } = this.#options;
    if (this.#stopping.signal.aborted) return;
    this.#stopped = this.#stopService(reason);
    await this.#stopped;
    this.#delayMs = nextDelay(defaultRestartPolicy, this.#delayMs, clock.monotonicMs() - this.#startedMs);
    onEvent({
      type: 'exited',
      name: plan.name,
      pid: ownPid,
      how: 'ended to be restarted',
      restartInMs: this.#delayMs,
    });
    await delay(this.#delayMs, undefined, { signal: this.#stopping.signal }).catch(() => {});
    if (!this.#stopping.signal.aborted) await this.start();
  }
}
