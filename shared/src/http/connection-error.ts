/** Codes of errors whose messages contain received data. */
const quotingCodes = /^(HPE_|ERR_HTTP(?!2_(STREAM|SESSION|GOAWAY)_)|ERR_INVALID)/;

/**
 * Returns an error that is safe to log for a failed connection. Errors of HTTP parsers contain the bytes that they
 * could not parse, which can be user data, so their messages are replaced.
 */
export function connectionError(error: Error): Error {
  // A connection to a host with several addresses fails with one error per address.
  const [first = error] = error instanceof AggregateError ? (error.errors as readonly Error[]) : [error];
  const { code, syscall, address, port } = first as NodeJS.ErrnoException & { address?: string; port?: number };
  const quotes = first.name === 'HTTPParserError' || (code !== undefined && quotingCodes.test(code));
  const known = Object.entries({ code, syscall, address, port }).filter(([, value]) => value !== undefined);
  // OpenSSL's own text consists mostly of numbers.
  const message = first.message.includes('wrong version number') ? 'this port does not use TLS' : first.message;
  const described = new Error(quotes ? 'received data that is not HTTP' : message);
  return Object.assign(described, Object.fromEntries(known));
}
