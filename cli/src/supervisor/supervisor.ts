import { setTimeout as delay } from 'node:timers/promises';
import { CommandError } from '../command-error.ts';
import type { ClusterFile } from '../files/cluster-file.ts';
import { boundLog } from './log-file.ts';
import type { CreatePart, Part, PartOptions } from './part.ts';
import type { ClusterPlan, ProcessPlan } from './plan.ts';
import { readProcessStat } from './process-stat.ts';
import { checkIntervalMs, type StartingProcess, StartProgress } from './start-progress.ts';

/** A start that takes long. */
export interface SlowStart {
  readonly seconds: number;
  /** Processes that are not ready yet, and why. */
  readonly waitingFor: Readonly<Record<string, string>>;
}

export interface SupervisorOptions extends Pick<PartOptions, 'stopDeadlineMs' | 'clock' | 'fetch' | 'onEvent'> {
  readonly plan: ClusterPlan;
  /** Directory with one log per part. */
  readonly logDir: string;
  readonly createPart: CreatePart;
  /** Environment of every part, in addition to its plan's. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Called with all running processes whenever a process was started. */
  readonly onSpawn: (pids: readonly number[]) => void;
  /** A start fails after this long without progress, in milliseconds. */
  readonly startIdleMs: number;
  /** Called every few seconds during a slow start. */
  readonly onSlowStart: (start: SlowStart) => void;
}

/**
 * In milliseconds. Much longer than any single step of a start takes on a busy machine, such as the first contact
 * between nodes.
 */
export const defaultStartIdleMs = 60_000;
/** Interval of reports about a slow start, in seconds. Most starts finish before the first report. */
const reportSeconds = 10;
/**
 * Interval of checks of the logs' sizes, in milliseconds. Even a log that grows at disk speed stays within a small
 * multiple of its limit.
 */
const logCheckMs = 5_000;

/** The processes of a local cluster. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #stages: readonly (readonly Part[])[];
  /** Parts that `add` has started. */
  readonly #added = new Set<Part>();
  readonly #starting = new AbortController();
  #logTimer: NodeJS.Timeout | undefined;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    this.#stages = options.plan.stages.map((stage) => stage.map((plan) => this.#create(plan)));
  }

  /**
   * Starts all processes without waiting in between, lower layers first, and resolves when all are ready, however long
   * that takes. Rejects when a process cannot start, or when no process makes progress. Call `stop` then to end the
   * other processes.
   */
  async start(): Promise<void> {
    this.#logTimer = setInterval(() => void this.#boundLogs(), logCheckMs);
    try {
      await Promise.race([Promise.all(this.#parts().map((part) => part.start())), this.#rejectWithoutProgress()]);
    } finally {
      this.#starting.abort();
    }
  }

  /**
   * Starts a process in a layer above all other processes, unless a process has its name already. Reports a failure as
   * an event: the other processes keep running.
   */
  async add(plan: ProcessPlan): Promise<void> {
    if (this.#parts().some((part) => part.plan.name === plan.name)) return;
    let part: Part | undefined;
    try {
      part = this.#create(plan);
      this.#added.add(part);
      await part.start();
    } catch (error) {
      if (part !== undefined) this.#added.delete(part);
      this.#options.onEvent({ type: 'failed', name: plan.name, reason: (error as Error).message });
    }
  }

  /** Stops layer by layer, callers first, so that requests in flight can finish. */
  async stop(): Promise<void> {
    this.#starting.abort();
    clearInterval(this.#logTimer);
    const stages = [...this.#stages, [...this.#added]];
    for (const stage of stages.toReversed()) await Promise.all(stage.map((part) => part.stop()));
  }

  /** Returns the running processes, without the processes that wait for a restart. */
  processes(): ClusterFile['processes'] {
    return this.#parts().flatMap(({ pid, plan }) => {
      if (pid === undefined) return [];
      return [{ name: plan.name, pid, http: plan.http, ...(plan.udp === undefined ? {} : { udp: plan.udp }) }];
    });
  }

  #parts(): readonly Part[] {
    return [...this.#stages.flat(), ...this.#added];
  }

  #create(plan: ProcessPlan): Part {
    const { logDir, createPart, environment, stopDeadlineMs, clock, fetch, onEvent, onSpawn } = this.#options;
    return createPart({
      plan,
      environment: { ...environment, ...plan.environment },
      logFile: `${logDir}/${plan.name}.log`,
      stopDeadlineMs: Math.max(stopDeadlineMs, plan.stopMs ?? 0),
      clock,
      fetch,
      onEvent,
      onSpawn: () => onSpawn(this.#parts().flatMap(({ pid }) => pid ?? [])),
    });
  }

  /** Rejects when the start has stopped making progress; never resolves. */
  async #rejectWithoutProgress(): Promise<never> {
    const { clock, startIdleMs, onSlowStart, logDir } = this.#options;
    const { signal } = this.#starting;
    const progress = new StartProgress();
    const startedMs = clock.monotonicMs();
    let reported = 0;
    for (;;) {
      await delay(checkIntervalMs, undefined, { signal }).catch(() => {});
      if (signal.aborted) return new Promise(() => {});
      const waiting = this.#parts().filter((part) => !part.wasReady);
      const waitingFor = Object.fromEntries(waiting.map(({ plan, unready }) => [plan.name, unready]));
      const idleMs = progress.idleMsAt(clock.monotonicMs(), waiting.map(startingProcess));
      if (idleMs >= startIdleMs) {
        const reasons = Object.entries(waitingFor).map(([name, reason]) => `${name}: ${reason}`);
        throw new CommandError(
          `the start has stopped making progress. Not ready: ${reasons.join('; ')} (logs: ${logDir})`,
        );
      }
      const seconds = Math.floor((clock.monotonicMs() - startedMs) / 1_000);
      if (seconds < reported + reportSeconds) continue;
      reported = seconds;
      onSlowStart({ seconds, waitingFor });
    }
  }

  async #boundLogs(): Promise<void> {
    const { logDir } = this.#options;
    // If a log cannot be rotated (file removed, disk full), the next check retries it.
    await Promise.allSettled(this.#parts().map(({ plan }) => boundLog(`${logDir}/${plan.name}.log`)));
  }
}

function startingProcess({ plan, unready, listens, pid }: Part): StartingProcess {
  const stat = pid === undefined ? undefined : readProcessStat(pid);
  return { name: plan.name, reason: unready, cpuMs: stat?.cpuMs, listens };
}
