import type { IncomingMessage } from 'node:http';
import { problemHeaders, problemOf } from '../contracts/problem.ts';
import { GrapevineError, toGrapevineError } from '../errors/grapevine-error.ts';

/** Header with the request id, which the gateway creates and every hop passes on to the next. */
export const requestIdHeader = 'x-request-id';

/** Returns the request id that the previous hop sent; undefined if there is none or it is malformed. */
export function requestIdOf(request: Pick<IncomingMessage, 'headers'>): string | undefined {
  const value = request.headers[requestIdHeader];
  return typeof value === 'string' && /^[\w.:-]{1,128}$/.test(value) ? value : undefined;
}

/** The members of `ServerResponse` that a problem document needs. Responses by HTTP/2 have these members too. */
export interface ProblemResponse<Headers = Record<string, string>> {
  readonly headersSent: boolean;
  writeHead(status: number, headers: Headers): unknown;
  end(body?: Buffer): unknown;
  destroy(): unknown;
}

type ProblemRequest = Pick<IncomingMessage, 'headers' | 'method'>;

/**
 * Sends the problem document of `thrown`. If the response has already begun, closes the connection instead. `headers`
 * are sent as well; the list alternates between lower-case names and values.
 */
export function sendProblem(request: ProblemRequest, response: ProblemResponse, thrown: unknown): void;
export function sendProblem(
  request: ProblemRequest,
  response: ProblemResponse<string[] | Record<string, string>>,
  thrown: unknown,
  headers: readonly string[],
): void;
export function sendProblem(
  request: ProblemRequest,
  response: ProblemResponse<string[] | Record<string, string>>,
  thrown: unknown,
  headers: readonly string[] = [],
): void {
  const error = errorOf(thrown);
  if (response.headersSent) {
    response.destroy();
    return;
  }
  // With a string, Node would also encode the headers as UTF-8, and so change the bytes of a cookie.
  const body = Buffer.from(JSON.stringify(problemOf(error, requestIdOf(request))));
  const own = { ...problemHeaders(error), 'content-length': String(body.length) };
  // `writeHead` with a list would discard headers that were set before.
  if (headers.length === 0) response.writeHead(error.status, own);
  else response.writeHead(error.status, [...headers, ...Object.entries(own).flat()]);
  response.end(request.method === 'HEAD' ? undefined : body);
}

/**
 * Converts an error that a request handler threw into an error of the catalogue. Express has its own errors for bad
 * requests, such as a malformed path.
 */
export function errorOf(thrown: unknown): GrapevineError {
  if (!(thrown instanceof Error) || thrown instanceof GrapevineError) return toGrapevineError(thrown);
  const status = 'status' in thrown ? thrown.status : undefined;
  if (typeof status === 'number' && status >= 400 && status < 500)
    return new GrapevineError('BAD_REQUEST', `${thrown.message}.`);
  return toGrapevineError(thrown);
}
