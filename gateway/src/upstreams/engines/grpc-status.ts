import type { IncomingHttpHeaders } from 'node:http';
import type { UpstreamResponse } from './upstream-response.ts';

/**
 * HTTP statuses that mean the same as a status of gRPC. What a client can cause, such as a short deadline or a call of
 * an unknown method, is no error of the server.
 */
const httpStatuses: Readonly<Record<string, number>> = {
  0: 200,
  1: 499,
  2: 500,
  3: 400,
  4: 408,
  5: 404,
  6: 409,
  7: 403,
  8: 429,
  9: 400,
  10: 409,
  11: 400,
  12: 404,
  13: 500,
  14: 503,
  15: 500,
  16: 401,
};

/** Returns the HTTP status that says how a call went: the status of its response is always 200. */
export function httpStatusOf(grpcStatus: string): number {
  return httpStatuses[grpcStatus] ?? 500;
}

/**
 * Returns the status of a response for the instance's health; the status of gRPC is considered if it has arrived
 * already.
 */
export function outcomeOf({ status, headers, trailers }: UpstreamResponse): number {
  const grpcStatus = grpcStatusOf(headers, trailers);
  return grpcStatus === undefined ? status : httpStatusOf(grpcStatus);
}

/** Returns the status of a call: after its messages, or in the head of a response without messages. */
export function grpcStatusOf(headers: IncomingHttpHeaders, trailers?: IncomingHttpHeaders): string | undefined {
  const status = trailers?.['grpc-status'] ?? headers['grpc-status'];
  return typeof status === 'string' ? status : undefined;
}
