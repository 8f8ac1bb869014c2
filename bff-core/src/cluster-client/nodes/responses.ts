import { describeIssues } from '@grapevine/shared/contracts/input/parse.ts';
import { errorFromProblem } from '@grapevine/shared/contracts/problem.ts';
import { catalogue, type ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';
import { NodeBusy, NodeFailure, NotAccepted } from '@grapevine/shared/node-calls/node-failure.ts';
import { z } from 'zod';
import { recordJsonBytes } from './json-bytes.ts';

/** Errors of a node that did not execute the request, while another node may be able to execute it. */
const didNothing: ReadonlySet<ErrorCode> = new Set([
  'NOT_YET',
  'OVERLOADED',
  'QUARANTINED',
  'UNAVAILABLE',
  'NO_QUORUM',
  'ARCHIVE_UNAVAILABLE',
  'DISK_FULL',
  'DISK_FAILED',
]);
/**
 * Errors caused by the node itself; the request may or may not have been executed. All other codes are about the
 * request.
 */
const nodeErrors: ReadonlySet<ErrorCode> = new Set([
  'INTERNAL',
  'DATA_DAMAGED',
  'OUTCOME_UNKNOWN',
  'UPSTREAM_FAILED',
  'UPSTREAM_TIMEOUT',
]);
/** Errors of a publish whose messages are stored. */
export const afterStoring: ReadonlySet<ErrorCode> = new Set(['TOO_FEW_COPIES', 'WRONG_DATE']);
/** Errors of an owner that has stopped, was renamed or is cut off. `NOT_FOUND`: no node has its name any more. */
const ownerIsGone: ReadonlySet<ErrorCode> = new Set([
  'UNAVAILABLE',
  'UPSTREAM_TIMEOUT',
  'UPSTREAM_FAILED',
  'NOT_FOUND',
  'NO_QUORUM',
  'INTERNAL_AUTH_FAILED',
]);
/** `Retry-After` for clients while no node can be reached. Failed nodes are retried about as often. */
const retryAfterSeconds = 1;

/**
 * Decodes a response with the schema of its operation. Returns the node's error if that is `NOT_FOUND`, and throws the
 * node's other errors. Throws `NodeFailure` for an invalid response.
 */
export function readResponse(schema: z.ZodType = z.never(), response: ChannelResponse): unknown {
  if (response.status >= 400) {
    const refusal = refusalOf(response);
    if (refusal instanceof GrapevineError && refusal.code === 'NOT_FOUND') return refusal;
    throw refusal;
  }
  const parsed = schema.safeParse(response.body);
  if (!parsed.success) {
    throw new NodeFailure('broken', `sent an invalid response: ${describeIssues(parsed.error.issues)}`);
  }
  recordJsonBytes(parsed.data, response.headers['content-length']);
  return parsed.data;
}

/** Returns the body of a response. Throws the body instead if it is the error `NOT_FOUND`. */
export function foundIn<Body>(body: Body | GrapevineError): Body {
  if (body instanceof GrapevineError) throw body;
  return body;
}

/** Returns the error in a response. */
export function refusalOf(response: ChannelResponse): GrapevineError | NodeFailure {
  const retryAfter = response.headers['retry-after'];
  const error = errorFromProblem(response.body, typeof retryAfter === 'string' ? retryAfter : undefined);
  if (error === undefined)
    return new NodeFailure('broken', `responded with ${response.status} without a problem document`);
  // This concerns the credentials of this service; the client's credentials were already verified.
  if (error.code === 'UNAUTHENTICATED') return new NotAccepted(error.message);
  return error;
}

/**
 * Whether a call may be retried at another node after `error`:
 * 1. The node was not reached or did not execute the request (`didNothing`): yes.
 * 2. The outcome is unknown (lost connection, timeout, `nodeErrors`): only if the call is repeatable.
 * 3. The node rejected the request itself: no, because every node would.
 */
export function mayRetryElsewhere(error: NodeFailure | GrapevineError, repeatable: boolean): boolean {
  if (error instanceof NodeFailure) return error.kind === 'refused' || repeatable;
  return didNothing.has(error.code) || (nodeErrors.has(error.code) && repeatable);
}

class AfterUnknownOutcome extends GrapevineError {}

/**
 * Returns the error for a command that has failed after an earlier attempt with an unknown outcome. If the error
 * invites a retry, the error must also say that the earlier attempt may have succeeded.
 */
export function afterUnknownOutcome(error: GrapevineError): GrapevineError {
  if (mayBeStored(error) || !catalogue[error.code].retryable) return error;
  const message = `${error.message} An earlier attempt may have succeeded.`;
  // `QUEUE_FULL` promises that the messages are not stored.
  if (error.code === 'QUEUE_FULL') return new GrapevineError('UPSTREAM_FAILED', message);
  return new AfterUnknownOutcome(error.code, message, error);
}

/** Whether the messages of a publish may be stored after `error`. */
export function mayBeStored(error: GrapevineError): boolean {
  return error instanceof AfterUnknownOutcome || nodeErrors.has(error.code) || afterStoring.has(error.code);
}

/** Returns the name of the owner, if the node that was asked does not own the group. */
export function ownerIn({ code, extensions: { owner } }: GrapevineError): string | undefined {
  return code === 'NOT_OWNER' && typeof owner === 'string' ? owner : undefined;
}

/** Whether a node did not execute a request because it has too many requests. */
export function isPushback(failure: unknown): boolean {
  return failure instanceof NodeBusy || (failure instanceof GrapevineError && failure.code === 'OVERLOADED');
}

/**
 * Whether this error of an owner means that another node may have taken over the owner's groups by now. An error that
 * names a `topic` would be the same at every node.
 */
export function mayHaveMoved({ code, extensions }: GrapevineError): boolean {
  return ownerIsGone.has(code) && !('topic' in extensions);
}

/**
 * Whether the node should get fewer calls for a while after `error`. Nodes that are behind, busy or full recover by
 * themselves, so their errors do not count.
 */
export function isNodesFault(error: unknown): boolean {
  if (error instanceof GrapevineError) return nodeErrors.has(error.code) || error.code === 'UNAVAILABLE';
  return error instanceof NodeFailure && !(error instanceof NodeBusy);
}

/**
 * Returns the error for the client after the last attempt failed. It never contains internal addresses; the cause is
 * only logged. `whom` completes the sentence "Could not reach …".
 */
export function failureAsError(failure: NodeFailure | undefined, repeatable: boolean, whom: string): GrapevineError {
  if (failure instanceof NotAccepted) return notAcceptedError(failure);
  if (failure instanceof NodeBusy) {
    return new GrapevineError('OVERLOADED', `Too many calls are waiting for ${whom}.`, {
      retryAfterSeconds,
      cause: failure,
    });
  }
  if (failure === undefined || failure.kind === 'refused') {
    return new GrapevineError('UNAVAILABLE', `Could not reach ${whom}.`, { retryAfterSeconds, cause: failure });
  }
  const advice = repeatable
    ? 'Retry the request.'
    : 'The request may or may not have been executed; with an idempotency key, a retry is safe.';
  const [code, found] =
    failure.kind === 'timeout'
      ? (['UPSTREAM_TIMEOUT', 'no response in time'] as const)
      : (['UPSTREAM_FAILED', 'no valid response'] as const);
  return new GrapevineError(code, `Got ${found} from ${whom}. ${advice}`, { cause: failure });
}

/** Returns the error for clients and readiness checks while nodes do not accept this service. */
export function notAcceptedError(failure: NotAccepted): GrapevineError {
  return new GrapevineError('INTERNAL_AUTH_FAILED', `A node rejected the request of a BFF. ${failure.message}`, {
    retryAfterSeconds,
    cause: failure,
  });
}
