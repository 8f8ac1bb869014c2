import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync } from 'node:fs';
import { nodeOptionsOf } from '@grapevine/shared/process/generated-code.js';
import { restartCode } from '@grapevine/shared/process/lifecycle.ts';
import { CommandError } from '../command-error.ts';
import { defaultRestartPolicy, nextDelay } from './backoff.ts';
import { lastPlainLine, type OpenLog, openLog } from './log-file.ts';
import type { CreatePart, Part, PartOptions } from './part.ts';
import type { ProcessPlan, ServiceName } from './plan.ts';
import { waitUntilReady } from './readiness.ts';

interface ChildOptions extends PartOptions {
  /** Program and arguments. */
  readonly command: readonly [string, ...string[]];
}

/** In milliseconds. Longer than the 9 s after which services end a graceful shutdown themselves. */
export const defaultStopDeadlineMs = 10_000;

/** Runs each part as a child process. `commandOf` returns the program and the arguments that run a service. */
export function childProcesses(commandOf: (service: ServiceName) => readonly [string, ...string[]]): CreatePart {
  return (options) => new Child({ ...options, command: commandOf(options.plan.service) });
}

/** One process of the cluster. Restarts it whenever it ends by itself, and kills it if it does not stop in time. */
class Child implements Part {
  readonly plan: ProcessPlan;
  readonly #options: ChildOptions;
  readonly #firstReady = Promise.withResolvers<void>();
  #process: ChildProcess | undefined;
  /** Stops the readiness checks of a process when it has ended. */
  #run = new AbortController();
  #startedMs = 0;
  #delayMs = 0;
  #restartTimer: NodeJS.Timeout | undefined;
  #listens = false;
  #wasReady = false;
  #stopping = false;
  #unready = 'it has not been started';

  constructor(options: ChildOptions) {
    this.#options = options;
    this.plan = options.plan;
    // Prevents an unhandled rejection when `start` is no longer awaited.
    this.#firstReady.promise.catch(() => {});
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  get wasReady(): boolean {
    return this.#wasReady;
  }

  get listens(): boolean {
    return this.#listens;
  }

  get unready(): string {
    return this.#unready;
  }

  /** Resolves once the child is ready for the first time; rejects when it ends with an error code before that. */
  start(): Promise<void> {
    this.#spawn();
    return this.#firstReady.promise;
  }

  /** Stops the child gracefully, kills it after the deadline, and resolves once it has ended. */
  async stop(): Promise<void> {
    this.#stopping = true;
    clearTimeout(this.#restartTimer);
    const child = this.#process;
    if (child === undefined) return;
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill('SIGTERM');
    const timer = setTimeout(() => child.kill('SIGKILL'), this.#options.stopDeadlineMs);
    await gone;
    clearTimeout(timer);
  }

  /** Starts the process. A failure to start is handled like its end. */
  #spawn(): void {
    this.#startedMs = this.#options.clock.monotonicMs();
    this.#run = new AbortController();
    this.#unready = 'it is starting';
    this.#listens = false;
    try {
      this.#watch(this.#launch());
    } catch (error) {
      this.#ended(cannotStart(error as Error), true);
    }
  }

  #launch(): { child: ChildProcess; log: OpenLog } {
    const { command, environment, logFile } = this.#options;
    const [program, ...args] = command;
    const log = openLog(logFile);
    try {
      // Ctrl-C in a terminal signals the whole foreground process group. Children run in their own group, so that they
      // can be stopped in order.
      const child = spawn(program, args, {
        // Without the flag that `nodeOptionsOf` adds, the child would start Node again, and lose its channel to this
        // process.
        env: { ...environment, NODE_OPTIONS: nodeOptionsOf(environment) },
        stdio: ['ignore', log.descriptor, log.descriptor, 'ipc'],
        detached: true,
      });
      return { child, log };
    } finally {
      closeSync(log.descriptor);
    }
  }

  #watch({ child, log }: { child: ChildProcess; log: OpenLog }): void {
    this.#process = child;
    if (child.pid !== undefined) this.#options.onSpawn();
    child.on('error', (error) => {
      // A running process reports other errors here too, but an exit event follows these errors.
      if (child.pid === undefined) this.#ended(cannotStart(error), true);
    });
    child.once('exit', (code, signal) => {
      if (signal !== null) return this.#ended(`was killed by ${signal}`, false);
      if (code === restartCode) return this.#ended('ended to be restarted', false);
      const reason = code === 0 ? undefined : lastPlainLine(this.#options.logFile, log.start);
      this.#ended(`ended with code ${code}${reason === undefined ? '' : `: ${reason}`}`, true);
    });
    child.on('message', (message) => {
      if ((message as { type?: unknown } | null)?.type !== 'ready') return;
      this.#listens = true;
      void this.#becomeReady(child, this.#run.signal);
    });
  }

  async #becomeReady(child: ChildProcess, run: AbortSignal): Promise<void> {
    try {
      await waitUntilReady(this.plan.readiness, run, this.#options.fetch, (reason) => {
        this.#unready = reason;
      });
    } catch {
      return;
    }
    if (run.aborted || this.#stopping || child.pid === undefined) return;
    const restarted = this.#wasReady;
    this.#wasReady = true;
    this.#options.onEvent({ type: 'ready', name: this.plan.name, pid: child.pid, restarted });
    this.#firstReady.resolve();
  }

  #ended(how: string, isFailure: boolean): void {
    const { plan, clock, onEvent } = this.#options;
    const pid = this.#process?.pid;
    this.#process = undefined;
    this.#run.abort();
    this.#unready = how;
    if (this.#stopping) return;
    if (isFailure && !this.#wasReady) {
      // A restart would fail as well: the configuration or the data has to be fixed first.
      this.#stopping = true;
      this.#firstReady.reject(new CommandError(`${plan.name} ${how} (log: ${this.#options.logFile})`));
      return;
    }
    this.#delayMs = nextDelay(defaultRestartPolicy, this.#delayMs, clock.monotonicMs() - this.#startedMs);
    onEvent({ type: 'exited', name: plan.name, pid, how, restartInMs: this.#delayMs });
    this.#restartTimer = setTimeout(() => this.#spawn(), this.#delayMs);
  }
}

function cannotStart(error: Error): string {
  return `cannot be started: ${error.message}`;
}
