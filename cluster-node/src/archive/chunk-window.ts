import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { OnProgress } from './archive.ts';

/**
 * If a chunk takes longer than this, in milliseconds, the window shrinks. It is far less than the time limit of a
 * request.
 */
const promptMs = 500;
/** The smallest window holds a usual chunk. */
const minBytes = 512 * 1024;
/** The largest window holds a large object. */
const maxBytes = 16 * 1024 * 1024;

/** The call to the archive that chunks belong to. */
export interface ChunkCall {
  readonly signal: AbortSignal;
  /** Also gets the bytes of other calls' chunks, while this call waits behind them. */
  readonly onProgress: OnProgress;
}

/**
 * Limits the bytes that are on their way in one direction of a connection to NATS. All requests share that connection.
 * On a slow network, other requests and the pings would otherwise wait behind the chunks of whole objects until they
 * time out.
 */
export class ChunkWindow {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Each call waits with one chunk at a time, so the calls take turns. */
  readonly #waiting: { readonly bytes: number; readonly call: ChunkCall; readonly start: () => void }[] = [];
  /** The size of the window. A single chunk may be sent even if it is larger. */
  #allowedBytes = minBytes;
  #openBytes = 0;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Calls `send` for chunks of `bytes` each, in their order. Sends no more chunks after a failure. */
  async transfer<Chunk, Result>(
    call: ChunkCall,
    chunks: readonly Chunk[],
    bytes: number,
    send: (chunk: Chunk) => Promise<Result>,
  ): Promise<Result[]> {
    const results: Promise<Result>[] = [];
    let hasFailed = false;
    for (const chunk of chunks) {
      await new Promise<void>((start) => {
        this.#waiting.push({ bytes, call, start });
        this.#startNext();
      });
      if (hasFailed || call.signal.aborted) {
        this.#release(bytes);
        break;
      }
      const result = this.#measure(call, bytes, () => send(chunk));
      result.catch(() => (hasFailed = true)).finally(() => this.#release(bytes));
      results.push(result);
    }
    call.signal.throwIfAborted();
    return Promise.all(results);
  }

  async #measure<Result>(call: ChunkCall, bytes: number, send: () => Promise<Result>): Promise<Result> {
    const startMs = this.#clock.monotonicMs();
    try {
      const result = await send();
      for (const one of new Set([call, ...this.#waiting.map((waiting) => waiting.call)])) one.onProgress(bytes);
      return result;
    } finally {
      const isPrompt = this.#clock.monotonicMs() - startMs < promptMs;
      // Prompt chunks in a window that is hardly used do not show that the network can carry more.
      const limit = Math.min(maxBytes, Math.max(this.#allowedBytes, 2 * this.#openBytes));
      this.#allowedBytes = isPrompt
        ? Math.min(limit, this.#allowedBytes + bytes)
        : Math.max(minBytes, this.#allowedBytes / 2);
    }
  }

  #release(bytes: number): void {
    this.#openBytes -= bytes;
    this.#startNext();
    // The network may be slower by the next transfer.
    if (this.#openBytes === 0) this.#allowedBytes = minBytes;
  }

  #startNext(): void {
    for (let [next] = this.#waiting; next !== undefined; [next] = this.#waiting) {
      if (this.#openBytes > 0 && this.#openBytes + next.bytes > this.#allowedBytes) return;
      this.#waiting.shift();
      this.#openBytes += next.bytes;
      next.start();
    }
  }
}
