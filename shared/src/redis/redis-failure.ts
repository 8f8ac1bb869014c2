/** What an error of Redis, or of the connection to it, means for operators, where that is hard to guess. */
const hints: readonly (readonly [RegExp, string])[] = [
  [/^(MOVED|ASK) /, 'Redis is a cluster, and another server has this key; Grapevine uses only the one in the URL'],
  [/^CROSSSLOT /, 'Redis runs in cluster mode, where the key of a stream needs braces, such as {orders}'],
  [/^Socket closed/, 'Redis closes connections when it stops, has too many clients, or is in protected mode'],
  [/^Connection timeout rediss:/, 'does this port use TLS?'],
  [/ECONNRESET redis:/, 'does this port need TLS, so rediss:// in the URL?'],
  [/WRONG_VERSION_NUMBER/, 'this port does not use TLS'],
  // The connection can be closed before the alert is read.
  [
    /ALERT_(CERTIFICATE_REQUIRED|HANDSHAKE_FAILURE)|ECONNRESET rediss:/,
    'does the server need a certificate, so tls.certFile and tls.keyFile?',
  ],
  [/(SELF_SIGNED_CERT|UNABLE_TO_(VERIFY|GET_ISSUER))/, 'tls.caFile must contain the authority of the server'],
];

/** Returns why the Redis server at `url` cannot be used, for logs. */
export function redisFailure(error: unknown, url: string): string {
  // A connection to a host with several addresses fails with one error per address, and has no message itself.
  const first: unknown = error instanceof AggregateError ? (error.errors[0] ?? error) : error;
  const { message, code = '', reason } = first as Error & { readonly code?: string; readonly reason?: string };
  // OpenSSL's messages name lines of its source.
  const text = code.startsWith('ERR_SSL_') && reason !== undefined ? reason : message;
  const all = `${message} ${new URL(url).protocol} ${code}`;
  const hint = hints.find(([pattern]) => pattern.test(all))?.[1];
  return hint === undefined ? text : `${text} (${hint})`;
}
