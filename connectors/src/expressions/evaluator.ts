import { fork } from 'node:child_process';
import { noGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { type Evaluation, limitSignals, maxMemoryMiB, type Verdict } from './evaluation.ts';

/** TypeScript in a checkout, JavaScript in the package. */
const path = import.meta.filename.endsWith('.ts') ? '../evaluator-main.ts' : '../evaluator-main.js';
const program = new URL(path, import.meta.url);
/** With a larger heap, the garbage of earlier messages could exceed the limit of the process. */
const heapSizes = [`--max-old-space-size=${maxMemoryMiB / 2}`, '--max-semi-space-size=4'];
const execArgv = [noGeneratedCode, ...heapSizes];
/**
 * Longest wait for a verdict, in milliseconds. The process limits its own CPU time, so this matters only if it
 * does not run.
 */
const responseMs = 60_000;
/** An unused process is ended after this time, in milliseconds. */
const idleMs = 60_000;

/** A process that evaluates expressions. It does not keep its parent running. */
export class Evaluator {
  readonly #child = fork(program, { execArgv, env: { TZ: 'UTC' }, stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
  #pending: (PromiseWithResolvers<Verdict> & Evaluation) | undefined;
  #timer: NodeJS.Timeout | undefined;
  /** Until the process is ready, no message can be the reason why it ends. */
  #isReady = false;
  #hasEnded = false;

  constructor() {
    this.#child.on('message', (message: Verdict | 'ready') => {
      if (message === 'ready') this.#isReady = true;
      else this.#pending?.resolve(message);
    });
    this.#child.on('error', (error) => this.#end(error.message));
    this.#child.on('exit', (code, signal) => {
      const reason = this.#isReady ? this.#pending && limitOf(signal, this.#pending) : undefined;
      if (reason !== undefined) this.#pending?.resolve({ kind: 'failed', reason });
      this.#end(`it ended with ${signal ?? `code ${code}`}`);
    });
    this.#child.unref();
    this.#child.channel?.unref();
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** One call at a time. Throws if the process fails for a reason that does not lie in the message. */
  async evaluate(evaluation: Evaluation): Promise<Verdict> {
    this.#pending = { ...evaluation, ...Promise.withResolvers<Verdict>() };
    this.#endAfter(responseMs);
    try {
      this.#child.send(evaluation);
      return await this.#pending.promise;
    } finally {
      this.#pending = undefined;
      this.#endAfter(idleMs).unref();
    }
  }

  #endAfter(ms: number): NodeJS.Timeout {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#end(`it did not respond within ${ms} ms`), ms);
    return this.#timer;
  }

  #end(reason: string): void {
    this.#hasEnded = true;
    this.#child.kill('SIGKILL');
    this.#pending?.reject(new Error(`the process that evaluates JSONata failed: ${reason}`));
  }
}

function limitOf(signal: NodeJS.Signals | null, { expressions }: Evaluation): string | undefined {
  if (signal === limitSignals.time) return `jsonata: took more than ${expressions.timeoutMs} ms of CPU time`;
  // V8 ends a process with one of the last two signals if its heap is full, or an object is too large.
  const isMemory = signal === limitSignals.memory || signal === 'SIGABRT' || signal === 'SIGTRAP';
  return isMemory ? `jsonata: needed more memory than its process has (${maxMemoryMiB} MiB)` : undefined;
}
