import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { TransferLimit } from '../background/transfer-limit.ts';
import { maxCallBytes, type OnProgress } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';

/**
 * Runs the requests of one call to the archive. Rejects with `ARCHIVE_UNAVAILABLE` if they fail, after `limitMs`
 * without progress, and when `closed` is aborted, even if `run` ignores its signal. `listener` hears of progress.
 */
export async function callArchive<Result>(
  closed: AbortSignal,
  run: (signal: AbortSignal, onProgress: OnProgress) => Promise<Result>,
  limitMs: number,
  listener?: OnProgress,
): Promise<Result> {
  using limit = new TransferLimit(systemClock, limitMs, maxCallBytes);
  const signal = AbortSignal.any([limit.signal, closed]);
  const { promise: late, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => {
    reject(new Error(closed.aborted ? 'this node is stopping' : `no response within ${limitMs / 1_000} s`));
  };
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort, { once: true });
  const onProgress: OnProgress = (bytes) => {
    limit.passed(bytes);
    listener?.(bytes);
  };
  try {
    return await Promise.race([late, run(signal, onProgress)]);
  } catch (error) {
    throw archiveFailure(error instanceof Error ? error.message.replace(/\.$/, '') : String(error), error);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
