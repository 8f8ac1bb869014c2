import { backpressure, failureHeader, partialFailureHeader, shed } from '@grapevine/shared/contracts/headers.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';

/** Whether an error affects only a part of an API, and says nothing about the instance. */
export function isPartialFailure({ headers, trailers }: UpstreamResponse): boolean {
  return (headers[partialFailureHeader] ?? trailers?.[partialFailureHeader]) !== undefined;
}

/** Whether the instance has refused the request because of overload. */
export function isShed({ headers, trailers }: UpstreamResponse): boolean {
  return (headers[partialFailureHeader] ?? trailers?.[partialFailureHeader]) === shed;
}

/** Whether the body reports a failure that the status does not show, as with GraphQL. */
export function hasFailedInside({ headers }: UpstreamResponse): boolean {
  return headers[failureHeader] !== undefined;
}

/** Whether a 503 only asks its caller to slow down. */
export function isBackpressure({ status, headers }: UpstreamResponse): boolean {
  return status === 503 && headers[partialFailureHeader] === backpressure;
}
