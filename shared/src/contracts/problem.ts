import { z } from 'zod';
import { catalogue, isErrorCode } from '../errors/catalogue.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { backpressure, partialFailureHeader, shed } from './headers.ts';

export const problemContentType = 'application/problem+json';

/** RFC 9457 problem document with our `code` and, where known, the request id. */
export const problemSchema = z.looseObject({
  type: z.string(),
  title: z.string(),
  status: z.int(),
  detail: z.string(),
  code: z.string(),
  retryable: z.boolean().optional().describe('Whether the same request can succeed later.'),
  requestId: z.string().optional(),
});

export type ProblemDocument = z.infer<typeof problemSchema>;

/**
 * The problem document for `error` (RFC 9457 section 3). `type` is a stable URN, so that it never depends on a host
 * name.
 */
export function problemOf(error: GrapevineError, requestId?: string): ProblemDocument {
  return {
    ...error.extensions,
    type: `urn:grapevine:error:${error.code}`,
    title: catalogue[error.code].title,
    status: error.status,
    detail: error.message,
    code: error.code,
    retryable: catalogue[error.code].retryable,
    ...(requestId === undefined ? {} : { requestId }),
  };
}

/** Response headers that belong to the problem document. */
export function problemHeaders(error: GrapevineError): Record<string, string> {
  return { 'content-type': problemContentType, 'cache-control': 'no-store', ...errorHeaders(error) };
}

/** Response headers that belong to an error, in whatever format it is sent. */
export function errorHeaders({ code, retryAfterSeconds, extensions }: GrapevineError): Record<string, string> {
  const headers: Record<string, string> = {};
  if (retryAfterSeconds !== undefined) headers['retry-after'] = String(retryAfterSeconds);
  const lacksDependency = code === 'NO_QUORUM' || code === 'ARCHIVE_UNAVAILABLE';
  if (lacksDependency || 'group' in extensions || 'node' in extensions) headers[partialFailureHeader] = '1';
  if (code === 'QUEUE_FULL') headers[partialFailureHeader] = backpressure;
  if (code === 'OVERLOADED') headers[partialFailureHeader] = shed;
  return headers;
}

/**
 * Returns the error in a problem document that another process sent; `undefined` if `body` is not a problem document
 * with a known code. The refusals of other messages, `others`, become the error's cause, so that these refusals do not
 * reach clients unasked.
 */
export function errorFromProblem(body: unknown, retryAfter?: string): GrapevineError | undefined {
  const parsed = problemSchema.safeParse(body);
  if (!parsed.success || !isErrorCode(parsed.data.code)) return undefined;
  const {
    type: _type,
    title: _title,
    status: _status,
    detail,
    code: _code,
    retryable: _retryable,
    requestId: _id,
    others,
    ...extensions
  } = parsed.data;
  const seconds = Number(retryAfter);
  return new GrapevineError(parsed.data.code as keyof typeof catalogue, detail, {
    extensions,
    cause: Array.isArray(others) ? others.flatMap((other) => errorFromProblem(other) ?? []) : undefined,
    ...(Number.isInteger(seconds) && seconds >= 0 && retryAfter !== undefined ? { retryAfterSeconds: seconds } : {}),
  });
}
