import { watchParent } from '@grapevine/shared/process/parent-watch.ts';
import type { CreatePart } from './supervisor/part.ts';

/** Where a command prints to. */
export interface Output {
  write(text: string): unknown;
  /** Whether the output is a terminal whose user wants colours. */
  readonly colour: boolean;
  /** Width of the terminal in characters; undefined if the output is not a terminal. */
  readonly columns: number | undefined;
  /** True once the reader of a pipe has left, as `head` does. */
  readonly isClosed?: boolean;
}

/** Where a command reads from. */
export interface Input extends AsyncIterable<Uint8Array> {
  /** True for a terminal, whose user can answer questions. */
  readonly isTTY?: boolean;
}

export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP';

/** The parts of Node's `process` that commands use. */
export interface HostProcess {
  readonly pid: number;
  readonly ppid: number;
  /** Path of the running Node, which also runs the child processes. */
  readonly execPath: string;
  /** The version of Node, such as `v26.0.0`. */
  readonly version: string;
  /** The second element is the file that was started. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
  cwd(): string;
  chdir(directory: string): void;
  on(signal: StopSignal, listener: () => void): unknown;
  off(signal: StopSignal, listener: () => void): unknown;
  /** Signal 0 only checks whether the process exists. */
  kill(pid: number, signal: number): unknown;
  /** Replaces this process by another program. */
  execve?(file: string, args: readonly string[], env: Readonly<Record<string, string | undefined>>): never;
  exitCode?: number | string | null | undefined;
}

/** A command's access to its environment; `main.ts` creates it from `process`. */
export interface Context {
  /** The project's directory. */
  readonly root: string;
  readonly host: HostProcess;
  readonly stdin: Input;
  readonly stdout: Output;
  readonly stderr: Output;
  /**
   * Runs services in this process, with this configuration file. Only the program of `up --single` can, because the
   * command line does not contain the services.
   */
  readonly servicesHere?: (configFile: string | undefined) => CreatePart;
}

/**
 * Returns a signal that aborts at the first SIGINT, SIGTERM or SIGHUP, or when the parent process has ended. If SIGHUP
 * was ignored at the start, as under nohup, SIGHUP stays ignored, and the command survives the end of its terminal and
 * of its parent.
 */
export function stopSignal(host: HostProcess): AbortSignal & Disposable {
  const controller = new AbortController();
  const stop = (): void => controller.abort();
  const outlivesTerminal = host.env['GRAPEVINE_HANGUP'] === 'ignored';
  const signals: readonly StopSignal[] = outlivesTerminal ? ['SIGINT', 'SIGTERM'] : ['SIGINT', 'SIGTERM', 'SIGHUP'];
  for (const signal of signals) host.on(signal, stop);
  const unwatch = outlivesTerminal ? undefined : watchParent(host, stop);
  return Object.assign(controller.signal, {
    [Symbol.dispose]: () => {
      unwatch?.();
      for (const signal of signals) host.off(signal, stop);
    },
  });
}

/** Runs `work` with a `stopSignal`. An error after the stop comes from an aborted call, and is not thrown. */
export async function untilStopped(host: HostProcess, work: (stop: AbortSignal) => Promise<void>): Promise<void> {
  using stop = stopSignal(host);
  await work(stop).catch((error: unknown) => {
    if (!stop.aborted) throw error;
  });
}

export function isAlive(host: HostProcess, pid: number): boolean {
  try {
    host.kill(pid, 0);
    return true;
  } catch (error) {
    // The process exists, but belongs to another user.
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
