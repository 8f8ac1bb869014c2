import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Reads from the store. Returns undefined while its database is closed, as during the recovery from a failed write. */
export function unlessClosed<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof GrapevineError && error.code === 'UNAVAILABLE') return undefined;
    throw error;
  }
}
