// A test compares these codes with the error catalogue.
/** The retryable codes of the error catalogue, and `CONNECTION_FAILED` for calls without a response. */
const retryableCodes = [
  'ARCHIVE_UNAVAILABLE',
  'CONNECTION_FAILED',
  'REQUEST_TIMEOUT',
  'SLOW_READER',
  'NOT_YET',
  'TOO_FEW_COPIES',
  'REPAIR_UNDER_WAY',
  'DEAD_LETTER_IN_USE',
  'RATE_LIMITED',
  'INTERNAL',
  'INTERNAL_AUTH_FAILED',
  'UPSTREAM_FAILED',
  'OVERLOADED',
  'UNAVAILABLE',
  'PROVIDER_UNAVAILABLE',
  'NOT_OWNER',
  'NO_QUORUM',
  'QUEUE_FULL',
  'QUARANTINED',
  'DISK_FULL',
  'DISK_FAILED',
  'OUTCOME_UNKNOWN',
  'UPSTREAM_TIMEOUT',
] as const;

/** Codes that applications may want to handle, for completion in editors. Servers of later versions may send others. */
export type ErrorCode =
  | (typeof retryableCodes)[number]
  | 'BAD_REQUEST'
  | 'INVALID_JSON'
  | 'INVALID_ARGUMENT'
  | 'INVALID_TOPIC'
  | 'INVALID_CURSOR'
  | 'GRAPHQL_PARSE_FAILED'
  | 'GRAPHQL_VALIDATION_FAILED'
  | 'QUERY_TOO_COMPLEX'
  | 'UNAUTHENTICATED'
  | 'REVOKED'
  | 'SIGNED_OUT'
  | 'FORBIDDEN'
  | 'UNKNOWN_CELL'
  | 'WRONG_CELL'
  | 'ADDRESS_REFUSED'
  | 'OPERATION_NOT_ALLOWED'
  | 'NOT_FOUND'
  | 'KEY_CHANGED'
  | 'WRONG_DATE'
  | 'ERASED'
  | 'HISTORY_EXPIRED'
  | 'PRUNED'
  | 'PAYLOAD_TOO_LARGE'
  | (string & {});

/**
 * What a failed call throws.
 *
 * @example
 * await grapevine.publish('rooms/lobby', 'Hello').catch((error) => {
 *   if (error instanceof GrapevineError && error.code === 'FORBIDDEN') show('You cannot write here.');
 *   else throw error;
 * });
 */
export class GrapevineError extends Error {
  override readonly name = 'GrapevineError';
  /** A code of the error catalogue, or `CONNECTION_FAILED` when no response arrived. */
  readonly code: ErrorCode;
  /** Whether the same call can succeed later. */
  readonly retryable: boolean;
  /** Seconds to wait before a retry, if the server specified a delay. */
  readonly retryAfterSeconds: number | undefined;
  /** Only for `KEY_CHANGED`: the key as it is stored, and a token with which a read returns its newest message. */
  declare readonly key?: string;
  declare readonly consistencyToken?: string;

  constructor(code: ErrorCode, message: string, retryAfterSeconds?: number) {
    super(message);
    this.code = code;
    this.retryable = isRetryable(code);
    this.retryAfterSeconds = retryAfterSeconds;
  }
}

export function isRetryable(code: ErrorCode): boolean {
  return (retryableCodes as readonly string[]).includes(code);
}

/**
 * Converts anything that a server or the platform reports into a `GrapevineError`. The fallbacks apply if the report
 * has no code or no text.
 */
export function errorFrom(
  report: unknown,
  fallback: string,
  fallbackCode: ErrorCode = 'UPSTREAM_FAILED',
  fallbackSeconds?: number,
): GrapevineError {
  const { code, message, detail, retryAfter, key, consistencyToken } = fieldsOf(report);
  const seconds = typeof retryAfter === 'number' ? retryAfter : fallbackSeconds;
  const text = [message, detail].find((one) => typeof one === 'string');
  const error = new GrapevineError(typeof code === 'string' ? code : fallbackCode, text ?? fallback, seconds);
  return code === 'KEY_CHANGED' ? Object.assign(error, { key, consistencyToken }) : error;
}

/** Returns why a message was not stored. `error` is absent if the response has no result for it. */
export function itemError(error: unknown): GrapevineError {
  return errorFrom(error, 'The response has no result.');
}

/**
 * The members of an error report that hold nested fields. Any value can be read as this type: an unrelated value simply
 * yields no error code.
 */
interface ErrorReport {
  readonly extensions?: object;
  readonly details?: readonly { readonly debug?: Readonly<Record<string, unknown>> }[];
}

/**
 * GraphQL errors carry the code in `extensions`, problem documents (RFC 9457) at the top, and errors of Connect in
 * their details.
 */
function fieldsOf(report: unknown): Readonly<Record<string, unknown>> {
  const { extensions, details, ...fields } = (report ?? {}) as ErrorReport;
  return details?.[0]?.debug ?? { ...fields, ...extensions };
}
