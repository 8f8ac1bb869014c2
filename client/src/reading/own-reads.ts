import { GrapevineError } from '../client-error.ts';
import type { CallOptions } from '../transport/api.ts';
import { retryForMs } from '../transport/retry.ts';
import type { Coverage } from './consistency.ts';

type Read<Data> = (consistencyToken: string | undefined, options: CallOptions) => Promise<Data>;

/**
 * Read-your-writes: each read includes everything that the client has written and read, unless no node has those
 * messages any more.
 */
export class OwnReads {
  readonly #coverage: Coverage;
  /**
   * How long reads have waited because of `NOT_YET`. The time adds up across calls, because the application may abort
   * each call before its last retry. The time between calls does not count: the nodes may have caught up meanwhile.
   */
  #waitedMs = 0;

  constructor(coverage: Coverage) {
    this.#coverage = coverage;
  }

  /**
   * Calls `read` with the client's token. If no node has the token's entries after `retryForMs`, one call throws
   * `NOT_YET` with the reason, and all other calls continue without these entries. A conditional publish passes
   * `written` as `part`, and then waits only for the client's writes.
   */
  async read<Data>(
    read: Read<Data>,
    signal: AbortSignal | undefined,
    part: 'token' | 'written' = 'token',
  ): Promise<Data> {
    const token = this.#coverage[part];
    const sinceMs = Date.now() - this.#waitedMs;
    const onRetry = (error: GrapevineError): void => {
      if (error.code !== 'NOT_YET') return;
      this.#waitedMs = Date.now() - sinceMs;
      if (this.#waitedMs >= retryForMs) throw error;
    };
    try {
      const data = await read(token, { signal, retryForMs, onRetry });
      this.#waitedMs = 0;
      return data;
    } catch (error) {
      this.#waitedMs &&= Date.now() - sinceMs;
      if (token === undefined || !(error instanceof GrapevineError) || error.code !== 'NOT_YET') throw error;
      this.#waitedMs = 0;
      if (!this.#coverage.abandon(token)) return read(this.#coverage[part], { signal, retryForMs });
      throw new GrapevineError(
        'NOT_YET',
        'No reachable node has all messages that this client has seen. Their node is down, or they were lost with its disk. Further reads do not wait for them.',
      );
    }
  }
}
