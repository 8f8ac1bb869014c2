import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { AttemptedRequest } from '../engines/attempt.ts';
import { ClientDisconnected, RequestNotSent } from '../engines/failures.ts';
import { StreamedBody } from '../engines/request-body.ts';

// These outcomes say nothing about an instance. No such list is complete: it is the comparison of instances that keeps
// a caller from closing one.

/**
 * Whether the client may have caused a server error: with a method that does not exist, or by leaving too little time.
 */
export function isStatusCausedByClient(status: number, request: AttemptedRequest, nowMs: number): boolean {
  if (status === 501) return true;
  // Upstreams get the remaining time in whole milliseconds, and report its end with various statuses.
  const isOutOfTime = status === 504 || nowMs >= request.deadlineMs - 1;
  return isOutOfTime && (request.hasClientDeadline || request.body instanceof StreamedBody);
}

/** Whether the client may have caused the failure of an attempt. */
export function isErrorCausedByClient(error: Error, { hasClientDeadline, body }: AttemptedRequest): boolean {
  if (error instanceof ClientDisconnected) return true;
  if (error instanceof RequestNotSent || !(error instanceof GrapevineError)) return false;
  if (error.code === 'UPSTREAM_TIMEOUT') return hasClientDeadline;
  // Servers close the connection of an upload that is too slow or too large for them.
  return error.status < 500 || (body instanceof StreamedBody && !body.readableEnded);
}
