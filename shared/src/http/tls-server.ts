import { createServer, type RequestListener, type Server, type ServerOptions } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { TLSSocket } from 'node:tls';
import type { MutualTls } from './mutual-tls.ts';

/**
 * Creates the server of an internal API: with TLS if there are certificates, which are reloaded for new connections.
 * Accepts connections without a certificate, because health checks and monitoring have no certificate. The API must
 * call `certificateProblem`. `protocols` are offered to clients with TLS (RFC 7301).
 */
export function createInternalServer(
  limits: ServerOptions,
  app: RequestListener,
  tls: MutualTls | undefined,
  protocols: string[] = ['http/1.1'],
): Server {
  if (tls === undefined) return createServer(limits, app);
  const options = { requestCert: true, rejectUnauthorized: false, ALPNProtocols: protocols };
  const server = createTlsServer({ ...limits, ...tls.credentials, ...options }, app);
  tls.onChange((credentials) => server.setSecureContext(credentials));
  return server;
}

/**
 * Returns why the caller's certificate is not accepted, such as `CERT_HAS_EXPIRED`. Returns undefined if an authority
 * of this process issued the certificate, or without TLS.
 */
export function certificateProblem(socket: unknown): string | undefined {
  if (!(socket instanceof TLSSocket) || socket.authorized) return undefined;
  // Node declares this field as an error, but sets it to an error code.
  return String(socket.authorizationError);
}
