import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/**
 * The error of every call that needs the archive while it is unavailable or returns wrong data. `reason` is a part of a
 * sentence.
 */
export function archiveFailure(reason: string, cause?: unknown): GrapevineError {
  return new GrapevineError('ARCHIVE_UNAVAILABLE', `The archive cannot be used now: ${reason}.`, {
    retryAfterSeconds: 1,
    cause,
  });
}

export function isArchiveFailure(error: unknown): boolean {
  return error instanceof GrapevineError && error.code === 'ARCHIVE_UNAVAILABLE';
}

/** Repeats `call` after failures of the archive, and awaits `between` before each repetition. */
export async function withRetries<T>(attempts: number, call: () => Promise<T>, between?: () => Promise<void>) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      if (attempt === attempts || !isArchiveFailure(error)) throw error;
      await between?.();
    }
  }
}
