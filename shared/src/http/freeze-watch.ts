import { setImmediate as nextTurn, setTimeout as wait } from 'node:timers/promises';

/** Time between two signs that the process runs, in milliseconds. Each sign wakes an idle process. */
const beatMs = 1_000;
/** A longer time without such a sign is a freeze. Few callers give up sooner. */
const frozenMs = 2_000;
/** Time after a freeze in which the process reads what has waited in its sockets, even if the backlog is large. */
const backlogMs = 5_000;
/** Time for a close to pass through the layers of TLS and HTTP/2, once it was read. */
const closeMs = 20;

const readingMethods = new Set(['GET', 'HEAD', 'OPTIONS']);

/**
 * Notices that this process was frozen. After a freeze, its sockets can then have complete requests whose callers gave
 * up long ago, and a server reads such a request before the close that follows it. Waiting for a possible close would
 * slow down every write, so servers do that only after a freeze.
 */
export class FreezeWatch {
  #timer: NodeJS.Timeout | undefined;
  #beatenMs = 0;
  #backlogUntilMs = 0;

  start(): void {
    this.#beatenMs = performance.now();
    this.#timer ??= setInterval(() => this.#beat(performance.now()), beatMs).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Whether a request that arrives now is a write that may have waited during a freeze. */
  mayBeAbandoned({ method = '' }: { readonly method?: string | undefined }): boolean {
    if (this.#timer === undefined || readingMethods.has(method)) return false;
    const nowMs = performance.now();
    // A process that continues may read its sockets before it runs its timers.
    this.#beat(nowMs);
    return nowMs < this.#backlogUntilMs;
  }

  #beat(nowMs: number): void {
    if (nowMs - this.#beatenMs > frozenMs) this.#backlogUntilMs = nowMs + backlogMs;
    this.#beatenMs = nowMs;
  }
}

/** Resolves once the process has seen the closes and resets that its sockets have now. */
export async function readCloses(): Promise<void> {
  // The sockets are read between these two turns.
  await nextTurn();
  await nextTurn();
  await wait(closeMs);
}
