import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { connectionError } from '@grapevine/shared/http/connection-error.ts';

/** The client disconnected before there was a response. This is no failure of the upstream. */
export class ClientDisconnected extends Error {
  override readonly name = 'ClientDisconnected';
}

/** No part of the request has reached an instance. */
export class RequestNotSent extends GrapevineError {
  /** Where a retry is possible. */
  readonly retryTarget: 'other-instance' | 'any-instance';

  constructor(
    retryTarget: RequestNotSent['retryTarget'],
    code: 'UNAVAILABLE' | 'INTERNAL_AUTH_FAILED',
    message: string,
    options: { readonly retryAfterSeconds: number; readonly cause?: unknown },
  ) {
    super(code, message, options);
    this.retryTarget = retryTarget;
  }
}

/**
 * OpenSSL's codes for certificates that Node rejects, and Node's own code for a certificate that does not name the
 * host.
 */
const certificateCodes = /^(CERT_|UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_|ERR_TLS_CERT_)/;

/** The codes of Node and undici for a response whose head is too long. */
const overflowCodes = new Set(['HPE_HEADER_OVERFLOW', 'UND_ERR_HEADERS_OVERFLOW']);

/**
 * The codes of Node and undici for a response that cannot be parsed. Before undici has read a `Content-Length`, its
 * error has only a name.
 */
const parserCodes = /^HPE_|^UND_ERR_RES_CONTENT_LENGTH_MISMATCH$/;

/** The error when no connection could be opened. */
export function unreachable(cause?: Error): RequestNotSent {
  const { code } = (cause ?? {}) as NodeJS.ErrnoException;
  if (code !== undefined && certificateCodes.test(code)) {
    const message = `The gateway cannot trust the service behind it, because of its certificate (${code}).`;
    return new RequestNotSent('other-instance', 'INTERNAL_AUTH_FAILED', message, { retryAfterSeconds: 1, cause });
  }
  const message = 'The service behind the gateway cannot be reached.';
  return new RequestNotSent('any-instance', 'UNAVAILABLE', message, { retryAfterSeconds: 1, cause });
}

/**
 * Returns the client's error for a failed exchange with an upstream. `sent`: whether any part of the request may have
 * reached the upstream.
 */
export function explainFailure(error: Error, sent: boolean): GrapevineError | ClientDisconnected {
  if (error instanceof GrapevineError || error instanceof ClientDisconnected) return error;
  const cause = connectionError(error);
  if (!sent) return unreachable(cause);
  return new GrapevineError('UPSTREAM_FAILED', describeFailure(error), { cause });
}

function describeFailure({ name, code = '' }: NodeJS.ErrnoException): string {
  if (overflowCodes.has(code)) return 'The response of the service behind the gateway has headers that are too long.';
  if (parserCodes.test(code) || name === 'HTTPParserError') {
    return 'The response of the service behind the gateway broke off, or is not valid HTTP.';
  }
  return 'The service behind the gateway closed the connection before it responded.';
}
