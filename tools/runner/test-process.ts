import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { FileReport } from './file-report.ts';
import { root } from './test-files.ts';
import type { TestProcessMessage, TestProcessRequest } from './test-process-main.ts';

/** A process in an endless loop never runs its handler of SIGTERM, and is killed after this many milliseconds. */
const stopMs = 10_000;
/**
 * A test that fails often leaves a socket open, and its file then never ends. So a file with a failure is ended when it
 * has reported nothing for this many milliseconds.
 */
const silenceAfterFailureMs = 120_000;
/** After its tests, a file's timers and sockets get this many milliseconds to end. Only a leak takes them all. */
const defaultClosingMs = 60_000;
/**
 * By default, V8 collects the whole heap, with the modules of all earlier files, after every 64 MB of buffers. That
 * takes a quarter of the time of tests with a store. With these flags, it waits until heap and buffers have grown by
 * hundreds of megabytes.
 */
const execArgv = ['--external-memory-accounted-in-global-limit', '--initial-old-space-size=400'];

/**
 * Runs test files one after another in a child process, so that they load and optimize the modules that they share only
 * once. A file that fails, crashes or hangs may leave anything behind, so the next one gets a new process.
 */
export class TestProcess implements Disposable {
  #child: ChildProcess | undefined;
  #report: FileReport | undefined;
  #endFile = (): void => {};
  #silence: NodeJS.Timeout | undefined;
  /** Why the file fails, while its process is asked what it has open. */
  #hang: { readonly reason: string; readonly timer: NodeJS.Timeout } | undefined;
  readonly #environment: NodeJS.ProcessEnv;

  constructor(environment: NodeJS.ProcessEnv = {}) {
    this.#environment = environment;
  }

  async run(file: string, timeoutMs: number, closingMs = defaultClosingMs): Promise<FileReport> {
    const report = new FileReport(file);
    this.#report = report;
    const hang = `did not end within ${timeoutMs / 1_000} s: a test hangs, or something is left open`;
    using _timer = setTimeout(() => this.#failHang(hang), timeoutMs);
    await new Promise<void>((resolve) => {
      this.#endFile = resolve;
      this.#child ??= this.#start();
      this.#child.send({ type: 'run', file, closingMs } satisfies TestProcessRequest);
    });
    clearTimeout(this.#silence);
    clearTimeout(this.#hang?.timer);
    this.#hang = undefined;
    if (report.failures.length > 0) this[Symbol.dispose]();
    return report;
  }

  /** With SIGTERM, on which tests stop the processes that they have started. */
  [Symbol.dispose](): void {
    const child = this.#child;
    if (child === undefined) return;
    this.#child = undefined;
    child.removeAllListeners().kill('SIGTERM');
    setTimeout(() => child.kill('SIGKILL'), stopMs).unref();
    child.stdout?.destroy();
    child.stderr?.destroy();
  }

  #start(): ChildProcess {
    const child = fork(join(import.meta.dirname, './test-process-main.ts'), {
      cwd: root,
      execArgv,
      env: { ...process.env, ...this.#environment },
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      // Linux divides CPU time among sessions first (sched(7), autogroup). In one session, all tests together
      // would get as much time as one service of a cluster.
      detached: true,
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream?.setEncoding('utf8').on('data', (text: string) => this.#report?.addOutput(text));
    }
    child.on('message', (message: TestProcessMessage) => this.#receive(message));
    child.on('error', (error) => this.#failFile(`its process failed: ${error.message}`));
    child.on('exit', (code, signal) => this.#failFile(`its process ended with ${code ?? signal}`));
    return child;
  }

  #receive(message: TestProcessMessage): void {
    const report = this.#report;
    if (report === undefined) return;
    clearTimeout(this.#silence);
    if (message.type === 'failed' || report.failures.length > 0) {
      this.#silence = setTimeout(
        () => this.#failHang('was ended, because it hung after a failure'),
        silenceAfterFailureMs,
      );
    }
    if (message.type === 'passed') report.passed++;
    else if (message.type === 'failed') report.addFailure(message.failure);
    else if (message.type === 'output') report.addOutput(message.text);
    else if (message.type === 'open') this.#failFile([this.#hang?.reason, ...message.resources].join('\n'));
    else if (this.#hang !== undefined) this.#failFile(this.#hang.reason);
    else {
      report.cpuSeconds = message.cpuSeconds;
      if (message.success || report.failures.length > 0) this.#endFile();
      else this.#failFile('failed outside its tests; see its output');
    }
  }

  /** Adds what the process has open to `reason`, unless it is too busy to respond. */
  #failHang(reason: string): void {
    if (this.#hang !== undefined) return;
    this.#hang = { reason, timer: setTimeout(() => this.#failFile(reason), stopMs) };
    this.#child?.send({ type: 'list' } satisfies TestProcessRequest);
  }

  #failFile(reason: string): void {
    this.#report?.addFailure({ reason });
    this.#endFile();
  }
}
