/** Lists of the error codes that several endpoints can return. */
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';

/** Errors that every endpoint can return, including those of the gateway. */
export const commonErrors: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'INVALID_ARGUMENT',
  'UNAUTHENTICATED',
  'REVOKED',
  'FORBIDDEN',
  'UNKNOWN_CELL',
  'WRONG_CELL',
  'ADDRESS_REFUSED',
  'REQUEST_TIMEOUT',
  'HEADERS_TOO_LARGE',
  'RATE_LIMITED',
  'UPSTREAM_FAILED',
  'UNAVAILABLE',
  'INTERNAL_AUTH_FAILED',
  'OVERLOADED',
  'UPSTREAM_TIMEOUT',
];
export const readErrors: readonly ErrorCode[] = ['QUARANTINED', 'NOT_CACHED'];
export const bodyErrors: readonly ErrorCode[] = ['INVALID_JSON', 'PAYLOAD_TOO_LARGE', 'UNSUPPORTED_MEDIA_TYPE'];
export const publishErrors: readonly ErrorCode[] = [
  ...bodyErrors,
  'DISK_FULL',
  'DISK_FAILED',
  'OUTCOME_UNKNOWN',
  'QUEUE_FULL',
];
