import { createServer, type ServerOptions } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { TlsOptions } from 'node:tls';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { offerHttp2, preferredProtocol } from '@grapevine/shared/http/offer-http2.ts';
import type { EdgeApp } from './edge-app.ts';
import { Http1Request, Http1Response } from './http1-exchange.ts';
import type { Http2Connections } from './http2/http2-connections.ts';
import { type EdgeServer, maxHeaderBytes } from './protocol-errors.ts';
import type { EdgeCertificates } from './tls/gateway-certificates.ts';
import { isWebSocketUpgrade } from './upgrades.ts';

/**
 * Idle timeout while many connections are open. Longer than the idle timeout of browsers, so that the browsers close
 * first.
 */
const crowdedIdleMs = 75_000;
/**
 * Share of the maximum number of connections from which the shorter idle timeout applies, to keep the rest free for new
 * clients.
 */
const crowdedShare = 0.5;
/** Timeout for the headers alone, when the whole request may take longer. */
const headersMs = 10_000;
/** Interval between two checks for slow senders. */
const slowSenderCheckMs = 1_000;

/** Timeout of a TLS handshake. */
const handshakeMs = 10_000;

/**
 * Creates the server for clients, without listening: HTTPS if there are certificates, else HTTP. `http2` gets the
 * connections of clients that speak HTTP/2; without `http2`, the server speaks only HTTP/1.1.
 */
export function createEdgeServer(
  app: EdgeApp,
  config: GatewayConfig,
  certificates: EdgeCertificates | undefined,
  http2: Http2Connections | undefined,
): EdgeServer {
  const server = create(
    {
      IncomingMessage: Http1Request,
      ServerResponse: Http1Response,
      maxHeaderSize: maxHeaderBytes,
      connectionsCheckingInterval: Math.min(slowSenderCheckMs, config.requestTimeoutMs),
      keepAliveTimeout: config.idleConnectionMs,
      // Detects clients that vanished while a stream to such a client is idle.
      keepAlive: true,
      noDelay: true,
      // Node's own response to a missing Host has no body; the step `wellFormed` sends a problem document.
      requireHostHeader: false,
      // Most requests have no body, and need no stream that reports its end.
      optimizeEmptyRequests: true,
      shouldUpgradeCallback: isWebSocketUpgrade,
    },
    app,
    certificates,
    http2 !== undefined,
  );
  if (http2 !== undefined) offerHttp2(server, (socket) => http2.serve(socket));
  server.maxConnections = config.maxConnections;
  closeIdleSoonerWhenCrowded(server, config);
  setRequestTimeouts(server, config);
  http2?.watch(server);
  return server;
}

function closeIdleSoonerWhenCrowded(server: EdgeServer, { idleConnectionMs, maxConnections }: GatewayConfig): void {
  let open = 0;
  const adapt = (change: 1 | -1): void => {
    open += change;
    const isCrowded = open > maxConnections * crowdedShare;
    server.keepAliveTimeout = isCrowded ? Math.min(crowdedIdleMs, idleConnectionMs) : idleConnectionMs;
  };
  server.on('connection', (socket) => {
    adapt(1);
    socket.once('close', () => adapt(-1));
  });
}

function create(
  options: ServerOptions<typeof Http1Request, typeof Http1Response>,
  app: EdgeApp,
  certificates: EdgeCertificates | undefined,
  offersHttp2: boolean,
): EdgeServer {
  if (certificates === undefined) return createServer(options, app);
  const { usual, byName } = certificates;
  const requiresClientCertificate = usual.credentials.ca !== undefined;
  const tls: TlsOptions = {
    requestCert: requiresClientCertificate,
    rejectUnauthorized: requiresClientCertificate,
    handshakeTimeout: handshakeMs,
    ...(byName && { SNICallback: (name, use) => use(null, byName.contextFor(name)) }),
    ...(offersHttp2 ? { ALPNCallback: preferredProtocol } : { ALPNProtocols: ['http/1.1'] }),
  };
  const server = createTlsServer({ ...options, ...usual.credentials, ...tls }, app);
  // Open connections keep their old certificates.
  usual.onChange(() => server.setSecureContext(usual.credentials));
  // An HTTPS server has all members of an HTTP server that are used here, but another class.
  return server as unknown as EdgeServer;
}

/** Sets how long requests may take to arrive, from now on. */
export function setRequestTimeouts(server: EdgeServer, { requestTimeoutMs }: GatewayConfig): void {
  server.requestTimeout = requestTimeoutMs;
  server.headersTimeout = Math.min(headersMs, requestTimeoutMs);
}
