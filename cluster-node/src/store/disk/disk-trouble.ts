import { constants } from 'node:os';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Error codes for a full device, an exceeded quota and an exceeded file size. */
const fullCodes = ['ENOSPC', 'EDQUOT', 'EFBIG'] as const;
/** LMDB reports some of these errors only as text. */
const fullWords = /no space left|quota exceeded|file too large/i;

/**
 * Converts a failed write to the store into an error for its caller, with what to do about it. Clients see the error's
 * message, so paths appear only in its `cause`.
 */
export function diskTrouble(cause: unknown): GrapevineError {
  if (cause instanceof GrapevineError) return cause;
  const reason = reasonWithoutPaths(cause);
  return isFull(cause, reason)
    ? new GrapevineError(
        'DISK_FULL',
        `The store accepts no writes until there is free space: ${reason}`,
        options(cause),
      )
    : new GrapevineError('DISK_FAILED', `The store accepts no writes because one failed: ${reason}`, options(cause));
}

/** An error for a node that cannot start. `what` is the step that failed, such as `lock …`. */
export function unusable(what: string, cause: unknown): GrapevineError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new GrapevineError(isFull(cause, reason) ? 'DISK_FULL' : 'DATA_DIR_UNUSABLE', `Cannot ${what}: ${reason}`, {
    cause,
  });
}

export function isDiskFull(error: unknown): boolean {
  return error instanceof GrapevineError && error.code === 'DISK_FULL';
}

/** Whether the error comes from a system call, and not from a defect in this program. */
export function isSystemError(error: unknown): boolean {
  return error instanceof Error && 'syscall' in error;
}

/** Node ends the message of a system error with the paths of the call: `EIO: i/o error, rename 'FROM' -> 'TO'`. */
function reasonWithoutPaths(cause: unknown): string {
  if (!(cause instanceof Error)) return String(cause);
  return 'path' in cause ? cause.message.replace(/ '.*/s, '') : cause.message;
}

function isFull(cause: unknown, reason: string): boolean {
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  const errno = cause instanceof Error && 'errno' in cause ? cause.errno : undefined;
  // LMDB reports the number as `code`. Node has no name for EDQUOT, and reports its negated number as `errno`.
  const has = (name: (typeof fullCodes)[number]): boolean =>
    code === name || code === constants.errno[name] || errno === -constants.errno[name];
  return fullCodes.some(has) || fullWords.test(reason);
}

function options(cause: unknown): { cause: unknown; retryAfterSeconds: number } {
  return { cause, retryAfterSeconds: 1 };
}

/** Returns the result of `use`. If that fails, throws the error of `unusable`. */
export function orUnusable<Result>(what: string, use: () => Result): Result {
  try {
    return use();
  } catch (error) {
    throw unusable(what, error);
  }
}
