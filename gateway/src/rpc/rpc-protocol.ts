import type { IncomingHttpHeaders } from 'node:http';

/** Protocols for calls whose messages have a length prefix, so that either side can send any number of them. */
export type RpcProtocol = 'grpc' | 'grpc-web' | 'connect';

/** Unary calls by Connect have the content types of ordinary requests, and need nothing special. */
const contentTypes = /^application\/(?:(grpc-web|grpc)(?=$|[+;\s])|(connect)\+)/i;

/** Returns the protocol of a call or its response; undefined for everything else. */
export function rpcProtocolOf(headers: IncomingHttpHeaders): RpcProtocol | undefined {
  const type = headers['content-type'];
  if (type === undefined) return undefined;
  const [, grpc, connect] = contentTypes.exec(type) ?? [];
  return (grpc ?? connect)?.toLowerCase() as RpcProtocol | undefined;
}

/**
 * Whether a body is gRPC-Web in Base64. The gateway does not read its messages, so it can only cut such a stream off.
 */
export function isGrpcWebText(headers: IncomingHttpHeaders): boolean {
  return /^application\/grpc-web-text(?=$|[+;\s])/i.test(headers['content-type'] ?? '');
}

/** Whether a body consists of the messages of a call, in any protocol and encoding. */
export function hasRpcMessages(headers: IncomingHttpHeaders): boolean {
  return rpcProtocolOf(headers) !== undefined || isGrpcWebText(headers);
}

/** Milliseconds of each unit of `grpc-timeout`. */
const units: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/**
 * Returns how long the client waits for the end of its call, in milliseconds; undefined if the client sends no timeout.
 */
export function callTimeoutMs(headers: IncomingHttpHeaders): number | undefined {
  const { 'grpc-timeout': grpc, 'connect-timeout-ms': connect } = headers;
  if (typeof connect === 'string' && /^\d{1,10}$/.test(connect)) return Number(connect);
  const [, value, unit = ''] = (typeof grpc === 'string' && /^(\d{1,8})([HMSmun])$/.exec(grpc)) || [];
  return value === undefined ? undefined : Number(value) * (units[unit] ?? 0);
}
