import { loadConfig } from '@grapevine/shared/config/load.ts';
import { LogOutput } from '@grapevine/shared/process/log-output.ts';
import { createLogger, flushLog } from '@grapevine/shared/process/logging.ts';
import type { Service } from '@grapevine/shared/run-service/run-service.ts';
import type { Logger } from 'pino';
import { InProcessService } from './in-process-service.ts';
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

/** A service of a local cluster that runs in this process. */
export class InProcessPart implements Part {
  readonly #options: InProcessOptions;
  readonly #logger: Logger;
  readonly #service: InProcessService;
  #wasReady = false;
  #unready = 'it has not been started';

  constructor(options: InProcessOptions) {
    this.#options = options;
    const { plan, environment, configFile, logFile, onEvent, ownPid } = options;
    const sources = { file: configFile, environment };
    const { level } = loadConfig(sources).log;
    this.#logger = createLogger({ name: plan.name, level, destination: new LogOutput(openLog(logFile).descriptor) });
    this.#service = new InProcessService({
      ...options,
      sources,
      logger: this.#logger,
      onRestarting: (how, restartInMs) => onEvent({ type: 'exited', name: plan.name, pid: ownPid, how, restartInMs }),
      onRestarted: () => void this.#reportWhenReady(),
    });
  }

  get plan(): PartOptions['plan'] {
    return this.#options.plan;
  }

  get pid(): number | undefined {
    return this.#service.isRunning ? this.#options.ownPid : undefined;
  }

  get wasReady(): boolean {
    return this.#wasReady;
  }

  get listens(): boolean {
    return this.#service.isRunning;
  }

  get unready(): string {
    return this.#unready;
  }

  async start(): Promise<void> {
    await this.#options.inTurn(() => {
      this.#unready = 'it is starting';
      return this.#service.start();
    });
    await this.#reportWhenReady();
  }

  async stop(): Promise<void> {
    await this.#service.stop('the cluster stops');
    await flushLog(this.#logger);
  }

  async #reportWhenReady(): Promise<void> {
    const { plan, fetch, onEvent, ownPid } = this.#options;
    const signal = this.#service.stopping;
    const recordReason = (reason: string): void => {
      this.#unready = reason;
    };
    // Rejects only when this part is stopped.
    await waitUntilReady(plan.readiness, signal, fetch, recordReason).catch(() => {});
    if (signal.aborted) return;
    onEvent({ type: 'ready', name: plan.name, pid: ownPid, restarted: this.#wasReady });
    this.#wasReady = true;
  }
}
