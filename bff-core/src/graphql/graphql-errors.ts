import { failureHeader, partialFailureHeader } from '@grapevine/shared/contracts/headers.ts';
import { errorHeaders } from '@grapevine/shared/contracts/problem.ts';
import { catalogue, type ErrorCode, isErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ExecutionResult, GraphQLError, isValueNode } from 'graphql';
import type { GraphQLHTTPExtensions } from 'graphql-yoga';
import type { ResultType } from './accepted-types.ts';

/** Codes of Yoga whose names differ in the catalogue. */
const renamed: Readonly<Record<string, ErrorCode>> = { OPERATION_RESOLUTION_FAILURE: 'GRAPHQL_VALIDATION_FAILED' };

/** Errors of the HTTP request itself, independent of its GraphQL document. */
const requestMistakes: ReadonlySet<ErrorCode> = new Set([
  'BAD_REQUEST',
  'INVALID_JSON',
  'METHOD_NOT_ALLOWED',
  'NOT_ACCEPTABLE',
]);

/**
 * Longest message in characters. Without a limit, a message that quotes the document could be as long as the document.
 */
const maxMessage = 1_000;

/**
 * The most errors in the response to a request that was not executed. One mistake in a document can cause a hundred.
 */
export const maxRequestErrors = 10;

/** The most locations of one error. A conflict between fields can involve hundreds. */
const maxLocations = 10;

/** Called for every error of a result. `cause` is set for unexpected errors and is hidden from the client. */
export type ReportError = (code: ErrorCode, cause?: unknown) => void;
/** Returns the function that reports the errors of one request. */
export type ReportFor = (requestId: string | undefined) => ReportError;

/**
 * Converts `error` to a GraphQL error. Its `extensions` contain the code, whether it is retryable, and `retryAfter` in
 * whole seconds if known.
 */
export function graphQLErrorOf(error: GrapevineError, place?: GraphQLError): GraphQLError {
  return new GraphQLError(brief(error.message), {
    ...placeOf(place),
    extensions: {
      ...error.extensions,
      code: error.code,
      retryable: catalogue[error.code].retryable,
      ...(error.retryAfterSeconds === undefined ? {} : { retryAfter: error.retryAfterSeconds }),
    },
  });
}

/** Like `presentErrors`, but also adds the HTTP status to the first error. The status depends on the media `type`. */
export function presentResult(result: ExecutionResult, type: ResultType, report: ReportError): ExecutionResult {
  const presented = presentErrors(result, report);
  const [first] = presented.errors ?? [];
  if (first === undefined) return presented;
  const { code, retryAfter } = first.extensions as { code: ErrorCode; retryAfter?: number };
  const status = statusOf(code, result, type);
  // Yoga also adds `Allow` to other errors, and then names QUERY, which is refused here.
  const headers = status === 405 ? result.errors?.[0]?.extensions.http?.headers : undefined;
  const retry = status === 200 || retryAfter === undefined ? {} : { 'retry-after': String(retryAfter) };
  const failure = isServersFault(result) ? { [failureHeader]: '1' } : {};
  first.extensions['http'] = { status, headers: { ...headers, ...retry, ...failure } } satisfies GraphQLHTTPExtensions;
  return presented;
}

/**
 * Whether one of the errors is a failure that the gateway should count against this BFF instance: an error that REST
 * would report with a 5xx status, and without `partialFailureHeader`.
 */
function isServersFault({ errors = [] }: ExecutionResult): boolean {
  return errors.some((error) => {
    const cause = error.originalError;
    if (!(cause instanceof GrapevineError)) return codeOf(error) === 'INTERNAL';
    return cause.status >= 500 && errorHeaders(cause)[partialFailureHeader] === undefined;
  });
}

/**
 * Returns the status of a result whose first error has this code, following the GraphQL over HTTP specification. Only
 * with the type `application/graphql-response+json` do clients recognize a GraphQL result with an error status. Clients
 * treat other JSON with an error status as a network failure, and clients of event streams would then retry a mutation.
 */
function statusOf(code: ErrorCode, { data }: ExecutionResult, type: ResultType): number {
  const isOfRequest =
    type === 'application/graphql-response+json' || (type === 'application/json' && requestMistakes.has(code));
  return data === undefined && isOfRequest ? catalogue[code].status : 200;
}

/** Adds a code to every error of a result, and replaces unexpected errors by `INTERNAL`. */
export function presentErrors(result: ExecutionResult, report: ReportError): ExecutionResult {
  if (result.errors === undefined || result.errors.length === 0) return result;
  const errors = result.data === undefined ? result.errors.slice(0, maxRequestErrors) : result.errors;
  return { ...result, errors: errors.map((error) => presentError(error, report)) };
}

function presentError(error: GraphQLError, report: ReportError): GraphQLError {
  const cause = error.originalError;
  const code = cause instanceof GrapevineError ? cause.code : codeOf(error);
  if (cause instanceof GrapevineError) {
    report(code);
    return graphQLErrorOf(cause, error);
  }
  if (code === 'INTERNAL') {
    // The client has disconnected, and reads no response.
    if (cause?.name !== 'AbortError') report(code, cause ?? error);
    return graphQLErrorOf(toGrapevineError(cause ?? error), error);
  }
  report(code);
  // An error that was raised outside a resolver, such as a refusal by a quota, may come from `graphQLErrorOf`. Its
  // `retryAfter` is kept.
  const { retryAfter } = error.extensions;
  return new GraphQLError(brief(error.message), {
    ...placeOf(error),
    extensions: { code, retryable: catalogue[code].retryable, ...(retryAfter === undefined ? {} : { retryAfter }) },
  });
}

function brief(message: string): string {
  return message.length > maxMessage ? `${message.slice(0, maxMessage).toWellFormed()}…` : message;
}

function codeOf(error: GraphQLError): ErrorCode {
  const stated = error.extensions['code'];
  if (typeof stated === 'string' && Object.hasOwn(renamed, stated)) return renamed[stated] ?? 'INTERNAL';
  if (error.extensions.http?.status === 405) return 'METHOD_NOT_ALLOWED';
  if (isErrorCode(stated)) return stated;
  // An error that points at a value node is about a value that the caller has sent. Some of these errors appear only
  // during execution, such as a variable that is null in spite of its default. The errors of resolvers and of results
  // point at a field instead.
  if (error.nodes?.some(isValueNode)) return 'GRAPHQL_VALIDATION_FAILED';
  if (error.path !== undefined) return 'INTERNAL';
  // Nothing was executed, so the request is invalid. Yoga does not catch syntax errors in the JSON parameters of a GET.
  if (error.originalError instanceof SyntaxError) return 'INVALID_JSON';
  const isEngines = error.originalError === undefined || error.originalError instanceof GraphQLError;
  return isEngines ? 'GRAPHQL_VALIDATION_FAILED' : 'INTERNAL';
}

function placeOf(error: GraphQLError | undefined) {
  if (error === undefined) return {};
  const { nodes, source, positions, path } = error;
  return { nodes: nodes?.slice(0, maxLocations), source, positions: positions?.slice(0, maxLocations), path };
}
