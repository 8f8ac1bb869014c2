import { GrapevineError as LibraryError } from '@grapevine/client/client-error.ts';
import { TransportError } from '@grapevine/client/transport/json-request.ts';
import { catalogue, type ErrorCode, isErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { CommandError } from '../command-error.ts';
import { exitCodes } from '../exit-codes.ts';

/** Errors of a connection that was open, so that the request may have arrived. */
const closedCodes: ReadonlySet<string | undefined> = new Set(['UND_ERR_SOCKET', 'ECONNRESET']);

/** With these statuses, a proxy or load balancer says that it cannot reach the gateway. */
const proxyStatuses: ReadonlySet<number | undefined> = new Set([502, 503, 504]);

/** OpenSSL's errors for a certificate whose authority is not trusted. */
const untrustedCodes: ReadonlySet<string | undefined> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

/** Errors that say that the cluster or a part of it cannot be reached. */
const unreachableCodes: ReadonlySet<ErrorCode> = new Set([
  'UNAVAILABLE',
  'INTERNAL_AUTH_FAILED',
  'UPSTREAM_FAILED',
  'UPSTREAM_TIMEOUT',
  'OVERLOADED',
]);

/**
 * Replaces the catalogue's remedies that are meant for programs, because these remedies mention headers that a terminal
 * does not show.
 */
const remedies: Partial<Record<ErrorCode, string>> = {
  INVALID_ARGUMENT: '',
  SCHEMA_INVALID: '',
  SCHEMA_INCOMPATIBLE: ' Add --force to set the schema all the same.',
  SCHEMA_MISMATCH: ' `grapevine schema get TOPIC` prints the schema.',
  RATE_LIMITED: ' Try again in a moment.',
  OVERLOADED: ' Try again in a moment.',
  UNAVAILABLE: ' Try again in a moment.',
  UPSTREAM_FAILED: ' Try again in a moment.',
  UPSTREAM_TIMEOUT: ' Try again in a moment.',
};

/**
 * Turns an error of the client library into an error that tells the user of a command what to do. Returns other errors
 * unchanged.
 */
export function errorForUser(error: Error, gateway: string): Error {
  if (error instanceof TransportError) return transportErrorForUser(error, gateway);
  if (!(error instanceof LibraryError)) return error;
  if (error.code === 'CONNECTION_FAILED') return new CommandError(error.message, exitCodes.unreachable);
  const code = isErrorCode(error.code) ? error.code : 'UPSTREAM_FAILED';
  const remedy = remedies[code] ?? ` ${catalogue[code].remedy}`;
  return new GrapevineError(code, `${error.message}${remedy}`, { cause: error });
}

function transportErrorForUser({ failure, url, status, cause }: TransportError, gateway: string): CommandError {
  const exitCode = proxyStatuses.has(status) ? exitCodes.unreachable : exitCodes.failed;
  if (failure === 'no error code') return new CommandError(`the gateway returned status ${status}.`, exitCode);
  if (failure === 'no JSON') {
    const message = `${url} returned status ${status} and a body that is not JSON; is it a Grapevine gateway?`;
    return new CommandError(message, exitCode);
  }
  // `fetch` reports the reason for a failure as its cause.
  const { code, message } = ((cause as Error).cause ?? cause) as NodeJS.ErrnoException;
  // If a host has several addresses, their common error has no message.
  const reason = failure === 'timeout' ? 'The operation was aborted due to timeout' : message || `${code}`;
  return new CommandError(
    failure === 'no response' && !closedCodes.has(code)
      ? describeNoConnection(gateway, code, reason)
      : `no complete response from the gateway at ${gateway} (${reason}); the request may have succeeded.`,
    exitCodes.unreachable,
    { cause },
  );
}

function describeNoConnection(gateway: string, code: string | undefined, reason: string): string {
  // The text after a semicolon is dropped, because it recommends a flag of Node, not of this command.
  const rejected = `cannot accept the certificate of the gateway at ${gateway} (${reason.split(';')[0]})`;
  if (untrustedCodes.has(code)) {
    return `${rejected}; set NODE_EXTRA_CA_CERTS to the file of its authority, or of the certificate if it is self-signed.`;
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return `${rejected}; use one of its names in --url.`;
  if (code?.includes('CERT') === true) return `${rejected}; replace it in gateway.tls.`;
  const isLocal = ['127.0.0.1', '[::1]', 'localhost'].includes(new URL(gateway).hostname);
  const remedy = isLocal ? 'start a local cluster with `grapevine up`' : 'check its host';
  return `cannot reach the gateway at ${gateway} (${reason}); ${remedy}, or select a gateway with --url.`;
}

/** Returns the exit code for `error`. */
export function exitCodeOf(error: GrapevineError): number {
  return unreachableCodes.has(error.code) ? exitCodes.unreachable : exitCodes.failed;
}

/** Whether a retry can succeed: true for every error except a clear rejection. */
export function isRetryable(error: unknown): boolean {
  if (error instanceof GrapevineError) return unreachableCodes.has(error.code) || catalogue[error.code].retryable;
  return !(error instanceof CommandError) || error.exitCode === exitCodes.unreachable;
}
