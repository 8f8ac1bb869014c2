import { catalogue } from '@grapevine/shared/errors/catalogue.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { RequestContext } from '../request/request-context.ts';

/**
 * Status codes of gRPC by the HTTP status of an error. A path without a route is a method that does not exist. A
 * service that does not respond is reported as unavailable, because clients notice by themselves when the deadline of a
 * call is over.
 */
const grpcStatuses: Readonly<Record<number, number>> = {
  400: 3,
  401: 16,
  403: 7,
  404: 12,
  405: 12,
  408: 4,
  409: 14,
  413: 8,
  415: 3,
  429: 8,
  431: 8,
  502: 14,
  503: 14,
  504: 14,
};
const internal = 13;

/** What a `grapevine.v1.ErrorDetail` contains, with the names of its fields in JSON. */
export function errorDetail(error: GrapevineError, { requestId }: RequestContext) {
  const { remedy, retryable } = catalogue[error.code];
  const { code, message, retryAfterSeconds = 0 } = error;
  return { code, message, hint: remedy, retryable, retryAfterSeconds, requestId };
}

export function encodeDetail(detail: ReturnType<typeof errorDetail>): Buffer {
  return Buffer.concat([
    textField(1, detail.code),
    textField(2, detail.message),
    textField(3, detail.hint),
    numberField(4, detail.retryable ? 1 : 0),
    numberField(5, detail.retryAfterSeconds),
    textField(6, detail.requestId),
  ]);
}

/** Returns the status of gRPC for `error`. Connect uses the same statuses, under names. */
export function rpcStatusOf(error: GrapevineError): number {
  return grpcStatuses[error.status] ?? internal;
}

/**
 * Returns the trailers that report `error` to the client of a call, as alternating names and values. The details
 * contain the code of the catalogue in a `grapevine.v1.ErrorDetail`, like errors of the service itself. The access log
 * gets the status.
 */
export function grpcTrailers(error: GrapevineError, context: RequestContext): string[] {
  const status = rpcStatusOf(error);
  context.grpcStatus = String(status);
  const detail = encodeDetail(errorDetail(error, context));
  const any = [textField(1, 'type.googleapis.com/grapevine.v1.ErrorDetail'), bytesField(2, detail)];
  // google.rpc.Status
  const details = Buffer.concat([
    numberField(1, status),
    textField(2, error.message),
    bytesField(3, Buffer.concat(any)),
  ]);
  return [
    'grpc-status',
    context.grpcStatus,
    'grpc-message',
    error.message.toWellFormed().replace(/[^\x20-\x24\x26-\x7e]+/g, encodeURIComponent),
    'grpc-status-details-bin',
    details.toString('base64').replace(/=+$/, ''),
  ];
}

/**
 * Fields of protocol buffers. A library for these two short messages would be larger than the rest of this directory.
 */
function numberField(field: number, value: number): Buffer {
  return Buffer.from([field << 3, ...varint(value)]);
}

function textField(field: number, text: string): Buffer {
  return bytesField(field, Buffer.from(text));
}

function bytesField(field: number, bytes: Buffer): Buffer {
  return Buffer.concat([Buffer.from([(field << 3) | 2, ...varint(bytes.length)]), bytes]);
}

function varint(value: number): number[] {
  return value < 0x80 ? [value] : [(value % 0x80) | 0x80, ...varint(Math.floor(value / 0x80))];
}
