import { archiveFailure } from './archive-failure.ts';

/**
 * Time limit of one call in milliseconds, less than BFFs wait for a node. Transferring an object of maximum size takes
 * less than a second in a data centre, and electing a new leader after a server has failed takes a few.
 */
export const callMs = 8_000;

/**
 * Runs the requests of one call to the archive. Rejects with `ARCHIVE_UNAVAILABLE` if they fail, at the time limit, and
 * when `closed` is aborted, even if `run` ignores its signal.
 */
export async function callArchive<Result>(
  closed: AbortSignal,
  run: (signal: AbortSignal) => Promise<Result>,
  limitMs = callMs,
): Promise<Result> {
  const signal = AbortSignal.any([AbortSignal.timeout(limitMs), closed]);
  const { promise: late, reject } = Promise.withResolvers<never>();
  const onAbort = (): void => {
    reject(new Error(closed.aborted ? 'this node is stopping' : `no response within ${limitMs / 1_000} s`));
  };
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort, { once: true });
  try {
    return await Promise.race([late, run(signal)]);
  } catch (error) {
    throw archiveFailure(error instanceof Error ? error.message.replace(/\.$/, '') : String(error), error);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}
