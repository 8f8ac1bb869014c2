import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { errorHeaders } from '@grapevine/shared/contracts/problem.ts';
import { catalogue, type ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ErrorDetail, ErrorDetailSchema } from '../generated/grapevine/v1/error_pb.ts';

/** The RPC codes of the errors for which a code that is derived from the HTTP status would be too vague or wrong. */
const codes: Partial<Record<ErrorCode, Code>> = {
  // The client has to continue with its last token; a plain retry would repeat messages.
  SLOW_READER: Code.Aborted,
  KEY_CHANGED: Code.Aborted,
  DATA_DAMAGED: Code.DataLoss,
  // Clients and proxies take `Unavailable` for a failure of the server, and retry at once.
  QUEUE_FULL: Code.ResourceExhausted,
};

const codesByStatus: Readonly<Record<number, Code>> = {
  400: Code.InvalidArgument,
  401: Code.Unauthenticated,
  403: Code.PermissionDenied,
  404: Code.NotFound,
  405: Code.Unimplemented,
  408: Code.DeadlineExceeded,
  409: Code.Unavailable,
  410: Code.NotFound,
  413: Code.ResourceExhausted,
  415: Code.InvalidArgument,
  422: Code.InvalidArgument,
  429: Code.ResourceExhausted,
  431: Code.ResourceExhausted,
  502: Code.Unavailable,
  503: Code.Unavailable,
  504: Code.DeadlineExceeded,
};

/** Errors that the protocols raise themselves. All their other errors mean that a message is malformed. */
const protocolErrors: Partial<Record<Code, ErrorCode>> = {
  [Code.ResourceExhausted]: 'PAYLOAD_TOO_LARGE',
  [Code.DeadlineExceeded]: 'DEADLINE_EXCEEDED',
  // The client used a compression that is not supported.
  [Code.Unimplemented]: 'UNSUPPORTED_MEDIA_TYPE',
};

/**
 * Longest message in characters. Some quote the request, and gRPC sends them twice in trailers, whose size clients
 * limit.
 */
const maxMessage = 1_200;

/** Returns the message that describes `error` in the details of a response. */
export function errorDetail(error: GrapevineError, requestId = ''): ErrorDetail {
  const { remedy, retryable } = catalogue[error.code];
  const { key, consistencyToken } = error.extensions;
  return create(ErrorDetailSchema, {
    ...(typeof key === 'string' && typeof consistencyToken === 'string' && { key, consistencyToken }),
    code: error.code,
    message: brief(error.message),
    hint: remedy,
    retryable,
    retryAfterSeconds: error.retryAfterSeconds ?? 0,
    requestId,
  });
}

/**
 * Converts any thrown value into the error for the client. Unexpected errors become the `cause`, which is never sent.
 */
export function connectErrorOf(thrown: unknown, requestId?: string): ConnectError {
  if (thrown instanceof ConnectError) {
    addDetail(thrown, requestId);
    return thrown;
  }
  const error = toGrapevineError(thrown);
  const details = [{ desc: ErrorDetailSchema, value: errorDetail(error, requestId) }];
  return new ConnectError(brief(error.message), codeOf(error), errorHeaders(error), details, error);
}

function codeOf({ code, status }: GrapevineError): Code {
  const isFinalConflict = status === 409 && !catalogue[code].retryable;
  return codes[code] ?? (isFinalConflict ? Code.FailedPrecondition : codesByStatus[status]) ?? Code.Internal;
}

/** Adds details and a cause of the catalogue to an error of a protocol, unless it has them already. */
export function addDetail(error: ConnectError, requestId?: string): void {
  if (error.details.length > 0) return;
  Object.assign(error, { rawMessage: brief(error.rawMessage) });
  const cause = new GrapevineError(protocolErrors[error.code] ?? 'BAD_REQUEST', error.rawMessage);
  // The library reports some malformed messages as internal errors.
  if (cause.code === 'BAD_REQUEST') Object.assign(error, { code: Code.InvalidArgument });
  error.cause = cause;
  error.details.push({ desc: ErrorDetailSchema, value: errorDetail(cause, requestId) });
}

/** gRPC percent-encodes the message, which fails for a lone surrogate. */
function brief(message: string): string {
  return (message.length > maxMessage ? `${message.slice(0, maxMessage)}…` : message).toWellFormed();
}
